// Changes keys. Redis commands reach every database and every name, which the writes of the HTTP API do not.

import { ask, Refused } from './api.js';
import { hasUrl, idOf, jsonOf } from './keytext.js';
import { call } from './redis.js';
import { duration, t } from './text.js';

const TIMEOUT = 30_000; // milliseconds
const UNITS = { ms: 1, s: 1_000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };

/** Sets a document if it has the text of the first argument, which is empty for a missing key. JSON.SET has no such condition. */
const SWAP_DOCUMENT = `local old = redis.call('EXISTS', KEYS[1]) == 0 and '' or redis.pcall('JSON.GET', KEYS[1])
if old ~= ARGV[1] then return nil end
redis.call('JSON.SET', KEYS[1], '$', ARGV[2])
if ARGV[3] ~= '0' then redis.call('PEXPIRE', KEYS[1], ARGV[3]) end
return 1`;

/** Sets a field if it has the value of the second argument. The field keeps its TTL. */
const SWAP_FIELD = `if redis.pcall('HGET', KEYS[1], ARGV[1]) ~= ARGV[2] then return 0 end
return redis.call('HSETEX', KEYS[1], 'KEEPTTL', 'FIELDS', 1, ARGV[1], ARGV[3])`;

/** Returns true if the user may change the key. This only chooses the buttons: the node checks each request. */
export const mayWrite = (id, rights) => rights.write.some(start => id.startsWith(idOf(start)));

/** Returns the milliseconds of a TTL such as 90 or "1h 30m"; null for an empty text. Throws if it is no time above zero. */
export function parseTtl(text) {
  if (!text.trim()) return null;
  let sum = 0;
  const rest = text.trim().toLowerCase().replace(/^[\d.]+$/, '$&s').replace(/([\d.]+)\s*(ms|min|[smhd])\s*/g, (_, count, unit) => {
    sum += count * UNITS[unit];
    return '';
  });
  if (rest || !(sum >= 1)) throw new Refused(400, { detail: t('ttl.malformed') });
  return Math.round(sum);
}

/** Writes a TTL as parseTtl reads it, rounded to two units. */
export const ttlText = milliseconds => duration(Math.max(1, milliseconds)).replaceAll(',', '');

/** Returns the text for an error of a write. */
export const reasonOf = error => error.problem?.detail ?? t('write.unknown');

async function run(db, command) {
  const reply = await call(db, command);
  if (reply?.error) throw new Refused(400, { code: reply.error.split(' ')[0], detail: reply.error });
  return reply;
}

/** Deletes a key of any type. */
export const deleteKey = (db, id) => run(db, ['DEL', jsonOf(id)]);

/** Deletes a field of a hash. */
export const deleteField = (db, id, field) => run(db, ['HDEL', jsonOf(id), jsonOf(field)]);

/** Sets a key's TTL in milliseconds; null removes it. */
export async function setTtl(db, id, ttl) {
  if (ttl === null) await run(db, ['PERSIST', jsonOf(id)]);
  else if (await run(db, ['PEXPIRE', jsonOf(id), ttl]) === 0n) throw new Refused(404, { detail: t('gone') });
}

/**
 * Stores a string, a document or a hash's field. Returns false, and changes nothing, if it is not as the user saw it.
 * @param base is the value and revision that were edited; the key keeps its TTL. Null creates a key, with the given TTL.
 */
export async function store({ db, id, field, isDocument, base }, value, ttl) {
  try {
    if (field !== undefined) {
      const names = [jsonOf(id), jsonOf(field)];
      return await run(db, base ? ['EVAL', SWAP_FIELD, 1, ...names, base.value, value] : ['HSETNX', ...names, value]) === 1n;
    }
    if (!isDocument) {
      const options = base ? ['IFEQ', base.value, 'KEEPTTL'] : ttl ? ['NX', 'PX', ttl] : ['NX'];
      return await run(db, ['SET', jsonOf(id), value, ...options]) !== null;
    }
    if (db > 0 || !hasUrl(id)) return await run(db, ['EVAL', SWAP_DOCUMENT, 1, jsonOf(id), base?.value ?? '', value, ttl ?? 0]) !== null;
    const headers = { 'Gache-Routing': 'proxy', ...(base ? { 'If-Match': `"${base.revision}"` } : { 'If-None-Match': '*' }) };
    await ask(`/key/${id}?type=json${base ? '&ttl=keep' : ttl ? `&ttl=${ttl}ms` : ''}`, { method: 'PUT', headers, body: value }, TIMEOUT);
    return true;
  } catch (error) {
    if (error.code === 'precondition-failed' || error.code === 'WRONGTYPE') return false;
    throw error;
  }
}
