// Reads what the HTTP API does not tell about a stream: its newest entries, its groups and their pending entries.

import { database } from './database.js';
import { jsonOf } from './keytext.js';
import { pairsOf, pipeline } from './redis.js';

const GROUPS = 50;
const PENDING = 10; // of each group

/** Returns the entries of a reply as the HTTP API has them. */
export const itemsOfEntries = entries =>
  entries.map(([id, list]) => ({ id, fields: pairsOf(list).map(([field, value]) => ({ field, value })) }));

/** Returns a page, the newest entry first. Returns null if the key is no stream, or if the commands fail. */
export async function readNewest(id, place, most) {
  const end = place.cursor === null ? '+' : `(${place.cursor}`;
  const [entries, count] = await pipeline(database(), [['XREVRANGE', jsonOf(id), end, '-', 'COUNT', most + 1], ['XLEN', jsonOf(id)]])
    .catch(error => (error.status < 500 ? [] : Promise.reject(error)));
  if (!Array.isArray(entries) || count.error) return null;
  if (entries.length === 0 && place.before) return readNewest(id, { cursor: null, offset: 0, before: null }, most); // it was trimmed
  const items = itemsOfEntries(entries.slice(0, most));
  return { type: 'stream', isNewestFirst: true, count: Number(count), items, next: entries.length > most ? items.at(-1).id : null, place };
}

/** Returns the first groups, their number, and the oldest pending entries of each. Or it returns why they cannot be read. */
export async function readGroups(id) {
  const [all] = await pipeline(database(), [['XINFO', 'GROUPS', jsonOf(id)]]).catch(error => [{ error: error.message }]);
  if (all.error) return { groupFault: all.error };
  const groups = all.slice(0, GROUPS).map(list => Object.fromEntries(pairsOf(list)));
  const busy = groups.filter(group => group.pending > 0);
  const lists = busy.length > 0 ? await pipeline(database(), busy.map(({ name }) => ['XPENDING', jsonOf(id), name, '-', '+', PENDING])) : [];
  const pending = lists.flatMap((list, at) => (list.error ? [] : list.map(entry => [busy[at].name, ...entry])));
  return { groups, groupCount: all.length, pending };
}
