// A shop keeps carts as JSON documents with node-redis, over RESP2 and RESP3. It needs no index.
import { createClient } from 'redis';
import { equal, ok, run, step, url } from './check.mjs';

for (const RESP of [2, 3]) {
  const client = await createClient({ url, RESP }).connect();
  const { json } = client;
  const key = `{${run}}:cart${RESP}`;
  const at = path => json.get(key, { path });
  const check = (name, body) => step(`RESP${RESP}: ${name}`, body);
  const cart = { owner: 'Zoë 🛒 <z@example.org>', views: 0, coupon: 'X', lines: [{ sku: 'tea', price: 4.5 }, { sku: 'pot', price: 30 }] };

  await check('a cart is created once, and comes back byte for byte', async () => {
    equal(await json.set(key, '$', cart, { condition: 'NX' }), 'OK');
    equal(await json.set(key, '$', {}, { condition: 'NX' }), null);
    equal(await client.sendCommand(['JSON.GET', key]), JSON.stringify(cart));
    equal(await client.type(key), 'ReJSON-RL');
  });
  await check('paths select and remove lines', async () => {
    equal(await json.arrAppend(key, '$.lines', { sku: 'cup', price: 7 }), [3]);
    equal(await at('$.lines[?(@.price<10)].sku'), ['tea', 'cup']);
    equal(await json.del(key, { path: '$.lines[?(@.sku=="pot")]' }), 1);
    equal(await at('$..price'), [4.5, 7]);
    equal(await at('.lines[-1].sku'), 'cup');
  });
  await check('no increment is lost', async () => {
    await Promise.all(Array.from({ length: 50 }, () => json.numIncrBy(key, '$.views', 1)));
    equal(await at('$.views'), [50]);
  });
  await check('a transaction merges a patch', async () => {
    await client.multi().json.merge(key, '$', { coupon: null, paid: true }).expire(key, 600).exec();
    equal([await at('$.coupon'), await json.mGet([key, `${key}:none`], '$.paid')], [[], [[true], null]]);
  });
  await check('a script replaces the cart, which keeps its TTL', async () => {
    const script = `redis.call('JSON.SET', KEYS[1], '.', '{}')
      redis.call('JSON.SET', KEYS[1], '.gift-wrap', 1)
      return {redis.call('JSON.GET', KEYS[1], '.gift-wrap'), type(redis.pcall('JSON.GET', KEYS[1], '.none'))}`;
    equal(await client.eval(script, { keys: [key] }), ['1', 'table']);
    ok(await client.ttl(key) > 0);
  });
}
