// Reads through node-redis's own cache at one address, and writes at another. See ../DESIGN.md.
const assert = require('node:assert');
const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { createClient, BasicClientSideCache } = require('redis');

async function main([readAt, writeAt]) {
  const cache = new BasicClientSideCache();
  const reader = await createClient({ url: `redis://${readAt}`, RESP: 3, clientSideCache: cache }).connect();
  const writer = await createClient({ url: `redis://${writeAt}` }).connect();
  let round = 0;
  while (!fs.existsSync('finish')) {
    const key = `js:${++round % 10}`, value = `${round}`;
    const read = () => reader.hGet(key, 'field');
    await read();
    await writer.hSet(key, 'field', value);
    for (const began = Date.now(); await read() !== value; await sleep(1)) assert(Date.now() - began < 10000, `${key} stays old`);

    await reader.set('js:own', value);
    assert.strictEqual(await reader.get('js:own'), value);
    if (round % 20 === 0) console.log('twenty rounds');
    await sleep(5);
  }

  const { hitCount } = cache.stats();
  assert(hitCount > round / 2, 'the cache is hardly used');
  console.log(`${round} rounds, ${hitCount} hits`);
  await Promise.all([reader.close(), writer.close()]);
}

main(process.argv.slice(2));
