// Reads one key: a string with its value, or a collection with one page of its items.

import { ask, refusalOf, Refused, send } from './api.js';
import { database, inDatabase } from './database.js';
import { hasUrl, jsonOf } from './keytext.js';
import { readGroups, readNewest } from './streams.js';

const ITEMS = 50; // on a page
const TIMEOUT = 30_000; // milliseconds

/** The place of the first page. A place has the page's cursor, the number of items before it, and the place of the page before it. */
export const FIRST_PAGE = { cursor: null, offset: 0, before: null };

/** Returns the place of the page after that of a result. */
export const placeAfter = ({ next, items, place }) => ({ cursor: next, offset: place.offset + items.length, before: place });

/**
 * Returns a key's revision and expiresInMs, and its value or else type, count, items, next and place. Throws if the key does not exist.
 * @param last is the result before. After a collection the value is not read, because that would pack a whole hash or list.
 * @param wantsNewest is true to read a stream from its end.
 */
export async function readKey(id, place, last, wantsNewest) {
  if (database() === 0 && (!last?.type || !hasUrl(id))) {
    const told = await readWhole(id);
    if (!told.type || !hasUrl(id)) return told;
  }
  const [page, facts] = await Promise.all([wantsNewest ? readFromEnd(id, place, last) : readPage(id, place), readFacts(id)]);
  if (page.type === 'stream') Object.assign(page, await readGroups(id));
  if (page.type !== 'string') return { ...page, ...facts };
  return database() === 0 ? readWhole(id) : { value: page.items[0].value, ...facts };
}

async function readWhole(id) {
  const text = await (await ask('/batch', { method: 'POST', body: JSON.stringify({ op: 'get', key: jsonOf(id) }) }, TIMEOUT)).text();
  const told = JSON.parse(text);
  if (told.error && !told.type) throw new Refused(told.status, told.error);
  return { ...told, revision: /"revision":(\d+)/.exec(text)?.[1] }; // a number in JavaScript may be too short for it
}

/** Reads a stream from its end if Redis commands can, and else a usual page. A place of one order means nothing in the other. */
async function readFromEnd(id, place, last) {
  if (last?.isNewestFirst) return await readNewest(id, place, ITEMS) ?? readPage(id, FIRST_PAGE);
  const page = await readPage(id, place);
  return (page.type === 'stream' && !page.place.before && await readNewest(id, FIRST_PAGE, ITEMS)) || page;
}

/** Reads a page. It is the first one if the collection has become too short for the place, or has another type. */
async function readPage(id, place) {
  const cursor = place.cursor === null ? '' : `&cursor=${encodeURIComponent(place.cursor)}`;
  try {
    const page = await (await ask(`/key/${id}?format=json&limit=${ITEMS}${inDatabase('&')}${cursor}`, {}, TIMEOUT)).json();
    if (!cursor || page.items.length > 0 || page.next) return { ...page, place };
  } catch (error) {
    if (!cursor || error.code !== 'parameter-malformed') throw error;
  }
  return readPage(id, FIRST_PAGE);
}

/** Reads what a page does not have. The condition fails for every key that exists, so the node sends only headers. */
async function readFacts(id) {
  const headers = { 'If-None-Match': '*', 'Gache-Routing': 'proxy' };
  const answer = await send(`/key/${id}${inDatabase('?')}`, { headers, signal: AbortSignal.timeout(TIMEOUT) });
  if (answer.status !== 304) throw await refusalOf(answer);
  const left = answer.headers.get('Gache-Expires-In');
  return { revision: answer.headers.get('Gache-Revision'), expiresInMs: left === null ? undefined : Number(left) };
}
