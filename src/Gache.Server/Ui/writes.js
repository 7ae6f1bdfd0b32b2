// Changes keys. Redis commands reach every database and every name, which the writes of the HTTP API do not.

import { ask, Refused } from './api.js';
import { hasUrl, idOf, jsonOf } from './keytext.js';
import { run } from './redis.js';
import { duration, t } from './text.js';

const TIMEOUT = 30_000; // milliseconds
const UNITS = { ms: 1, s: 1_000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };

/** Sets a document if it has the text of the first argument, which is empty for a missing key. JSON.SET has no such condition. */
const SWAP_DOCUMENT = `local old = redis.call('EXISTS', KEYS[1]) == 0 and '' or redis.pcall('JSON.GET', KEYS[1])
if old ~= ARGV[1] then return nil end
redis.call('JSON.SET', KEYS[1], '$', ARGV[2])
if ARGV[3] ~= '0' then redis.call('PEXPIRE', KEYS[1], ARGV[3]) end
return 1`;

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

/** Returns true if a write that failed in this way may have been applied. Only the node itself can say that it was not. */
export const isInDoubt = ({ status, problem }) => !problem || problem.outcome === 'unknown' || (status >= 500 && !problem.outcome);

/** Returns the reason of an error. */
export const reasonOf = error => error.problem?.detail ?? t('write.no-answer');

/** Returns the text for a failed save: first what became of it, and then why. */
export const failureText = (why, mayBeSaved) => t(mayBeSaved ? 'write.in-doubt' : 'write.refused', { why });

/** Deletes a key of any type. */
export const deleteKey = (db, id) => run(db, ['DEL', jsonOf(id)]);

/** Sets a key's TTL in milliseconds; null removes it. */
export async function setTtl(db, id, ttl) {
  if (ttl === null) await run(db, ['PERSIST', jsonOf(id)]);
  else if (await run(db, ['PEXPIRE', jsonOf(id), ttl]) === 0n) throw new Refused(404, { detail: t('write.gone') });
}

/**
 * Stores a string or a document. Returns false, and changes nothing, if it is not as the user saw it.
 * @param base is the value and revision that were edited; the key keeps its TTL. Null creates a key, with the given TTL.
 */
export async function store({ db, id, isDocument, base }, value, ttl) {
  try {
    if (!isDocument) {
      const options = base ? ['IFEQ', base.value, 'KEEPTTL'] : ttl ? ['NX', 'PX', ttl] : ['NX'];
      return await run(db, ['SET', jsonOf(id), value, ...options]) !== null;
    }
    if (db > 0 || !hasUrl(id, db)) {
      return await run(db, ['EVAL', SWAP_DOCUMENT, 1, jsonOf(id), base?.value ?? '', value, ttl ?? 0]) !== null;
    }
    const headers = { 'Gache-Routing': 'proxy', ...(base ? { 'If-Match': `"${base.revision}"` } : { 'If-None-Match': '*' }) };
    await ask(`/key/${id}?type=json${base ? '&ttl=keep' : ttl ? `&ttl=${ttl}ms` : ''}`, { method: 'PUT', headers, body: value }, TIMEOUT);
    return true;
  } catch (error) {
    if (error.code === 'precondition-failed' || error.code === 'WRONGTYPE') return false;
    throw error;
  }
}
