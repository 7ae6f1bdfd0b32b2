// Reads a key with Redis commands. They reach the names that no URL can carry, such as one with a zero byte or a very long one.

import { Refused } from './api.js';
import { database } from './database.js';
import { DOCUMENT } from './json.js';
import { jsonOf } from './keytext.js';
import { checked, pairsOf, pipeline, run } from './redis.js';
import { itemsOfEntries } from './streams.js';

const FEWER = 8; // the next try after a reply that was too large asks for this part of the items

const notFound = () => new Refused(404, { code: 'key-not-found', retryable: false });
const whole = command => ({ size: 'EXISTS', page: key => [command, key], take: value => ({ items: [{ value }] }) });
const byScan = (size, command, itemsOf) => ({
  size,
  page: (key, cursor, limit) => [command, key, cursor ?? 0, 'COUNT', limit],
  take: ([cursor, list]) => ({ items: itemsOf(list), next: cursor === '0' ? null : cursor }),
});
const byRank = (size, command, options, itemsOf) => ({
  size,
  page: (key, cursor, limit) => [command, key, cursor ?? 0, (cursor ?? 0) + limit - 1, ...options],
  take(list, cursor, count) {
    const items = itemsOf(list);
    const end = (cursor ?? 0) + items.length;
    return { items, next: end < count ? end : null };
  },
});

/** Each type has the command for its size, that for a page, and a function that takes the items and the next cursor from the reply. */
const types = {
  string: whole('GET'),
  [DOCUMENT]: whole('JSON.GET'),
  hash: byScan('HLEN', 'HSCAN', list => pairsOf(list).map(([field, value]) => ({ field, value }))),
  set: byScan('SCARD', 'SSCAN', list => list.map(member => ({ member }))),
  list: byRank('LLEN', 'LRANGE', [], list => list.map(value => ({ value }))),
  zset: byRank('ZCARD', 'ZRANGE', ['WITHSCORES'], list => pairsOf(list).map(([member, score]) => ({ member, score }))),
  stream: {
    size: 'XLEN',
    page: (key, cursor, limit) => ['XRANGE', key, cursor ?? '-', '+', 'COUNT', limit + 1],
    take: (entries, cursor, count, limit) => ({ items: itemsOfEntries(entries.slice(0, limit)), next: entries[limit]?.[0] }),
  },
};

/** Returns a page as GET /key?format=json does. Its cursor names the type, and fits no other. */
export async function readPageByCommands(id, from, limit) {
  const key = jsonOf(id);
  const type = await run(database(), ['TYPE', key]);
  if (type === 'none') throw notFound();
  if (from && from.type !== type) throw new Refused(400, { code: 'parameter-malformed' });
  const { size, page, take } = types[type];
  try {
    const [count, reply] = (await pipeline(database(), [[size, key], page(key, from?.at, limit)])).map(checked);
    if (reply === null || (count === 0n && type !== 'stream')) throw notFound();
    const { items, next } = take(reply, from?.at, Number(count), limit);
    return { type, count: Number(count), items, next: next && { type, at: next } };
  } catch (error) {
    if (limit === 1 || !/large/.test(error.code + error.message)) throw error;
    return readPageByCommands(id, from, Math.ceil(limit / FEWER));
  }
}

/** Returns a key's expiresInMs. No command tells its revision. */
export async function readTtl(db, id) {
  const left = Number(await run(db, ['PTTL', jsonOf(id)]));
  if (left === -2) throw notFound();
  return { expiresInMs: left < 0 ? undefined : left };
}
