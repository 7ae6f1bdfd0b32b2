// Changes one item of a collection. Each change is one command, which first compares the item with what the page has shown.

import { Refused } from './api.js';
import { jsonOf } from './keytext.js';
import { run } from './redis.js';
import { t } from './text.js';

// The scripts get the item's name, its shown value, and its new value. Without a new value they remove the item.
// A script cannot undo a write. So one with two writes begins with a call that changes nothing, and fails if the user may not make it.

const SWAP_FIELD = `if redis.pcall('HGET', KEYS[1], ARGV[1]) ~= ARGV[2] then return 0 end
if not ARGV[3] then return redis.call('HDEL', KEYS[1], ARGV[1]) end
return redis.call('HSETEX', KEYS[1], 'KEEPTTL', 'FIELDS', 1, ARGV[1], ARGV[3])`;

const SWAP_SCORE = `local score = redis.pcall('ZSCORE', KEYS[1], ARGV[1])
if type(score) ~= 'string' or tonumber(score) ~= tonumber(ARGV[2]) then return 0 end
if ARGV[3] then redis.call('ZADD', KEYS[1], ARGV[3], ARGV[1]) else redis.call('ZREM', KEYS[1], ARGV[1]) end
return 1`;

const SWAP_MEMBER = `if redis.pcall('SISMEMBER', KEYS[1], ARGV[1]) ~= 1 or redis.call('SISMEMBER', KEYS[1], ARGV[2]) == 1 then return 0 end
redis.call('SREM', KEYS[1], ARGV[2])
redis.call('SADD', KEYS[1], ARGV[2])
return redis.call('SREM', KEYS[1], ARGV[1])`;

// An item of a list has no name, and a pop moves all of them. So the length, its neighbours and the shown items must be the same, too.
// LREM finds only the first or last of equal items. One between them is replaced by a unique mark first, which a full node refuses.
const SWAP_ELEMENT = `local key, index, old, verb, new = KEYS[1], tonumber(ARGV[1]), ARGV[2], ARGV[3], ARGV[4]
if redis.pcall('LLEN', key) ~= tonumber(ARGV[5]) then return -1 end
for at = 6, #ARGV, 2 do if redis.call('LINDEX', key, ARGV[at]) ~= ARGV[at + 1] then return -1 end end
if redis.call('LINDEX', key, ARGV[1]) ~= old then return 0 end
if verb == 'edit' then redis.call('LSET', key, ARGV[1], new) return 1 end
for side = 1, -1, -2 do if redis.call('LPOS', key, old, 'RANK', side) == index then return redis.call('LREM', key, side, old) end end
redis.call('LREM', key, 1, new)
redis.call('LSET', key, ARGV[1], new)
return redis.call('LREM', key, 1, new)`;

const script = (source, key, ...args) => ['EVAL', source, 1, key, ...args];
const swapElement = (key, { index, count, others }, old, verb, value) => script(SWAP_ELEMENT, key, index, old, verb, value, count, ...others);

/** The commands of each type. They get the key, the item's name or its place in a list, and then the shown and the new value. */
const commands = {
  hash: {
    add: (key, name, value) => ['HSETNX', key, name, value],
    edit: (...args) => script(SWAP_FIELD, ...args),
    remove: (...args) => script(SWAP_FIELD, ...args),
    read: (key, name) => ['HGET', key, name],
  },
  zset: {
    add: (key, name, score) => ['ZADD', key, 'NX', score, name],
    edit: (...args) => script(SWAP_SCORE, ...args),
    remove: (...args) => script(SWAP_SCORE, ...args),
    read: (key, name) => ['ZSCORE', key, name],
  },
  list: {
    add: (key, _, value) => ['RPUSH', key, value],
    edit: (key, place, old, value) => swapElement(key, place, old, 'edit', value),
    remove: (key, place, old) => swapElement(key, place, old, 'remove', `gache-removed-${crypto.getRandomValues(new Uint32Array(4))}`),
    read: (key, { index }) => ['LINDEX', key, index],
  },
  set: {
    add: (key, _, member) => ['SADD', key, member],
    edit: (key, _, old, member) => script(SWAP_MEMBER, key, old, member),
    remove: (key, name) => ['SREM', key, name],
  },
  stream: {
    add: (key, name, value) => ['XADD', key, '*', name, value],
    remove: (key, id) => ['XDEL', key, id],
  },
};

/** Returns true if an item of this type can be changed after it was added. */
export const isEditable = type => 'edit' in commands[type];

/** Returns true if each try adds another item. */
export const isAppended = type => type === 'list' || type === 'stream';

/** Returns the error for a list that is not as it was shown. */
export const listChanged = () => new Refused(412, { detail: t('list.changed') });

const send = ({ db, id, item }, verb, ...values) =>
  run(db, commands[item.type][verb](jsonOf(id), item.place ?? jsonOf(item.name ?? ''), ...values));

async function change(target, verb, ...values) {
  const reply = await send(target, verb, ...values);
  if (reply === -1n) throw listChanged();
  return reply !== 0n;
}

/**
 * Adds an item, or replaces its value. Returns false, and changes nothing, if it is not as the user saw it.
 * @param target has the key's db and id, the item, and the base with its shown value. A new item has no base.
 */
export const storeItem = (target, value) => (target.base ? change(target, 'edit', target.base.value, value) : change(target, 'add', value));

/** Removes an item, unless it is gone already. Throws if it is not as the user saw it. */
export async function removeItem(target) {
  if (await change(target, 'remove', target.base.value)) return;
  const { type } = target.item;
  if (type === 'list') throw listChanged();
  if (commands[type].read && await readItem(target)) throw new Refused(412, { detail: t('conflict') });
}

/** Writes a score as the table does, so that equal numbers are equal texts. */
export const scoreText = text => (Number.isFinite(Number(text)) && text.trim() ? `${Number(text)}` : text.trim().replace(/^\+/, ''));

/** Returns true if a text from scoreText is a number or an infinity. */
export const isScore = text => text !== '' && (Number.isFinite(Number(text)) || /^-?inf(inity)?$/i.test(text));

/** Returns what is stored in place of an item that was not saved, as readText does; null if it is gone. Throws for another type. */
export async function readItem(target, value) {
  const { db, id, item, base } = target;
  if (item.type === 'set') {
    const tried = [...(base ? target.lost.map(one => one.value) : []), value]; // an earlier try may have replaced the member
    const [hasOld, ...has] = await run(db, ['SMISMEMBER', jsonOf(id), base?.value ?? value, ...tried]);
    if (base && hasOld) throw new Refused(412, { detail: t('item.exists') });
    const at = has.findIndex(Boolean);
    return at < 0 ? null : { value: tried[at], isDocument: false };
  }
  const stored = await send(target, 'read');
  return stored === null ? null : { value: item.type === 'zset' ? scoreText(stored) : stored, isDocument: false };
}
