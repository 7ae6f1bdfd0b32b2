// Redis OM stores orders as documents and as hashes, and finds them by their fields.
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient } from 'redis4';
import { EntityId, Repository, Schema } from 'redis-om';
import { equal, run, step, url } from './check.mjs';

const client = await createClient({ url }).connect();
const fields = {
  customer: { type: 'string' }, total: { type: 'number', sortable: true }, paid: { type: 'boolean' },
  labels: { type: 'string[]' }, note: { type: 'text' },
};

for (const dataStructure of ['JSON', 'HASH']) {
  const orders = new Repository(new Schema(`${run}${dataStructure}`, fields, { dataStructure }), client);
  const check = (name, body) => step(`${dataStructure}: ${name}`, body);
  const where = field => orders.search().where(field);
  const ids = async search => (await search.sortAscending('total').return.all()).map(order => order[EntityId]);

  await check('the index is created', () => orders.createIndex());
  await check('orders are saved and fetched', async () => {
    await orders.save('a', { customer: 'ann@example.org', total: 120, paid: true, labels: ['gift', 'next day'], note: 'Ring the bell' });
    await orders.save('b', { customer: 'Ann@example.org', total: 9.5, paid: false, labels: ['gift'], note: 'two parcels' });
    await orders.save('c', { customer: 'bob@example.org', total: 40, paid: true, labels: ['bulk'], note: 'one parcel' });
    equal((await orders.fetch('a')).labels, ['gift', 'next day']);
  });
  await check('tags, ranges and negation select orders', async () => {
    equal(await ids(where('customer').equals('ann@example.org')), ['b', 'a']);
    equal(await ids(where('paid').true().and('total').lessThan(120)), ['c']);
    equal(await ids(where('labels').contains('next day').or('labels').not.contains('gift')), ['c', 'a']);
  });
  await check('a word is found', async () => equal(await ids(where('note').matches('ring')), ['a']));
  await check('its plural is found', async () => equal(await ids(where('note').matches('parcel')), ['b', 'c']));
  await check('changes, removals and expiry reach the index', async () => {
    await orders.save({ ...await orders.fetch('b'), paid: true });
    await orders.remove('a');
    await orders.expire('c', 1);
    while (await client.exists(`${run}${dataStructure}:c`)) await sleep(50);
    equal(await ids(where('paid').true()), ['b']);
    equal(await orders.search().return.count(), 1);
  });
}
