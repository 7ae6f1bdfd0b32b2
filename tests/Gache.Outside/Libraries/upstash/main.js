// Runs Upstash's client and its rate limiter, unchanged, at two nodes. See ../DESIGN.md.
const { deepStrictEqual: same, rejects } = require('node:assert');
const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Redis } = require('@upstash/redis');
const { Ratelimit } = require('@upstash/ratelimit');

const [token, ...addresses] = process.argv.slice(2);
const connect = (address, options) => new Redis({ url: `http://${address}/redis`, token, retry: false, ...options });
const clients = addresses.map(address => connect(address));
const [LIMIT, WINDOW, AT_ONCE] = [1000000, '36500 d', 6]; // no window ends during the test

async function useClient(redis, key) {
  const user = { name: 'Zoë "世界" 🙂\n', tags: [1, null] };
  same(await redis.set(`${key}:user`, user, { ex: 600 }), 'OK');
  same(await redis.mget(`${key}:user`, 'missing'), [user, null]);
  await redis.hset(`${key}:hash`, { count: 15, isNew: true, state: 'OK' });
  same(await redis.hgetall(`${key}:hash`), { count: 15, isNew: true, state: 'OK' });
  await redis.zadd(`${key}:board`, { score: 7, member: 'ann' });
  same(await redis.zrange(`${key}:board`, 0, -1, { withScores: true }), ['ann', 7]);
  await redis.xadd(`${key}:log`, '1-1', { level: 'info' });
  same(await redis.xrange(`${key}:log`, '-', '+'), { '1-1': { level: 'info' } });
  same(await redis.pipeline().rpush(`${key}:list`, 'a', 'b').lpop(`${key}:list`).exec(), [2, 'a']);
  same(await redis.multi().set(`${key}:n`, 1).incr(`${key}:n`).exec(), ['OK', 2]);
  same(await redis.createScript(`return {redis.call('SET', KEYS[1], ARGV[1]), '${key}'}`).exec([`${key}:n`], ['3']), ['OK', key]);
  same((await redis.keys(`${key}:*`)).length, 6);
  await rejects(redis.incr(`${key}:hash`), /WRONGTYPE/);
}

// Each call must get the next number. A lost count repeats a number, and a double count skips one.
async function countExactly(kind, limiter, started) {
  const limiters = clients.map(redis => new Ratelimit({ redis, limiter, prefix: kind, timeout: 0 }));
  const counts = [];
  await Promise.all(Array.from({ length: AT_ONCE }, async (_, i) => {
    for (let left = 5; left > 0; left -= fs.existsSync('finish') ? 1 : 0) {
      const { success, remaining } = await limiters[i % 2].limit('ann');
      same(success, true);
      if (counts.push(LIMIT - remaining) === 10 * AT_ONCE) started();
      await sleep(i);
    }
  }));
  same(counts.sort((a, b) => a - b), counts.map((_, i) => i + 1));
  same((await limiters[0].limit('ann', { rate: LIMIT - counts.length })).success, true);
  same((await limiters[1].limit('ann')).success, false);
  await limiters[0].resetUsedTokens('ann');
  same((await limiters[0].getRemaining('ann')).remaining, LIMIT);
  console.log(`${kind}: ${counts.length} calls`);
}

async function main() {
  await useClient(clients[0], 'plain');
  await useClient(connect(addresses[1], { responseEncoding: 'base64', enableAutoPipelining: false }), 'encoded');
  await rejects(connect(addresses[0], { token: 'wrong' }).get('a'), /password/);
  const subscriber = clients[0].subscribe('news/1');
  const next = type => new Promise(resolve => subscriber.on(type, resolve));
  await next('subscribe');

  const limiters = Object.entries({
    fixed: Ratelimit.fixedWindow(LIMIT, WINDOW),
    sliding: Ratelimit.slidingWindow(LIMIT, WINDOW),
    bucket: Ratelimit.tokenBucket(LIMIT, '1 d', LIMIT),
  });
  let starting = limiters.length;
  await Promise.all(limiters.map(([kind, limiter]) => countExactly(kind, limiter, () => --starting || console.log('started'))));

  const [received] = await Promise.all([next('message'), clients[1].publish('news/1', { text: 'a,b\nc' })]);
  same(received, { channel: 'news/1', message: { text: 'a,b\nc' } });
  await subscriber.unsubscribe();
  console.log('passed');
  process.exit(0); // idle connections would keep the process
}

main();
