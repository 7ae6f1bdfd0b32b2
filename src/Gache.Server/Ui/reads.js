// Reads one key: a string or document with its value, or a collection with one page of its items.

import { ask, refusalOf, Refused, send } from './api.js';
import { readPageByCommands, readTtl } from './commandreads.js';
import { database, inDatabase } from './database.js';
import { DOCUMENT } from './json.js';
import { bytesAsText, fitsBatch, hasUrl, jsonOf } from './keytext.js';
import { run } from './redis.js';
import { readGroups, readNewest } from './streams.js';

const ITEMS = 50; // on a page
const BATCH = 1_000; // items that a filter reads at once
const SEARCHED = 100_000; // items that a filter reads for one page
const TIMEOUT = 30_000; // milliseconds

/** The place of the first page. A place has the page's cursor, the number of items before it, and the place of the page before it. */
export const FIRST_PAGE = { cursor: null, offset: 0, before: null };

/** Returns the place of the page after that of a result. */
export const placeAfter = ({ next, items, place, rest }) => ({ cursor: next, offset: place.offset + items.length, ...rest, before: place });

const isText = type => !type || type === 'string' || type === DOCUMENT;

/**
 * Returns a key's revision and expiresInMs, and its value and isDocument, or else type, count, items, next and place.
 * Throws if the key does not exist.
 * @param last is the result before. After a collection the value is not read, because that would pack a whole hash or list.
 * @param wantsNewest is true to read a stream from its end.
 */
export async function readKey(id, place, last, wantsNewest) {
  if (fitsBatch(id) && !last?.type) {
    const told = await readWhole(id);
    if (!told.type) return told;
  }
  const facts = await readFacts(id); // first, so that the items are never older than the revision
  const page = await (wantsNewest ? readFromEnd(id, place, last) : readPage(id, place));
  if (page.type === 'stream') Object.assign(page, await readGroups(id));
  if (!isText(page.type)) return { ...page, ...facts };
  return fitsBatch(id) ? readWhole(id) : { ...textIn(page), ...facts };
}

const textIn = ({ type, items }) => (isText(type) ? { value: items[0].value, isDocument: type === DOCUMENT } : { type });

/** Returns value and isDocument of a key in any database, and its revision if a batch can read it. A collection has no value. */
export async function readText(db, id) {
  if (fitsBatch(id, db)) return readWhole(id);
  const type = await run(db, ['TYPE', jsonOf(id)]);
  if (type !== 'none' && !isText(type)) return { type };
  const value = type === 'none' ? null : await run(db, [type === DOCUMENT ? 'JSON.GET' : 'GET', jsonOf(id)]);
  if (value === null) throw new Refused(404, { code: 'key-not-found' });
  return { value, isDocument: type === DOCUMENT };
}

async function readWhole(id) {
  const text = await (await ask('/batch', { method: 'POST', body: JSON.stringify({ op: 'get', key: jsonOf(id) }) }, TIMEOUT)).text();
  const told = JSON.parse(text);
  if (told.error && isText(told.type)) throw new Refused(told.status, told.error);
  if (isText(told.type)) [told.isDocument, told.type] = [told.type === DOCUMENT, undefined];
  return { ...told, revision: /"revision":(\d+)/.exec(text)?.[1] }; // a number in JavaScript may be too short for it
}

/** Reads a stream from its end if Redis commands can, and else a usual page. A place of one order means nothing in the other. */
async function readFromEnd(id, place, last) {
  if (last?.isNewestFirst) return await readNewest(id, place, ITEMS) ?? readPage(id, FIRST_PAGE);
  const page = await readPage(id, place);
  return (page.type === 'stream' && !page.place.before && await readNewest(id, FIRST_PAGE, ITEMS)) || page;
}

/** Reads a page. It is the first one if the collection has become too short for the place, or has another type. */
async function readPage(id, place, limit = ITEMS) {
  const { cursor } = place;
  try {
    const page = await (hasUrl(id) ? readPageByUrl : readPageByCommands)(id, cursor, limit);
    if (!cursor || page.items.length > 0 || page.next) return { ...page, place };
  } catch (error) {
    if (!cursor || error.code !== 'parameter-malformed') throw error;
  }
  return readPage(id, FIRST_PAGE, limit);
}

async function readPageByUrl(id, cursor, limit) {
  const from = cursor ? `&cursor=${encodeURIComponent(cursor)}` : '';
  return (await ask(`/key/${id}?format=json&limit=${limit}${inDatabase('&')}${from}`, {}, TIMEOUT)).json();
}

function contains(part, text) {
  if (typeof part !== 'object') return `${part}`.toLowerCase().includes(text);
  if (part.base64) return contains(bytesAsText(Array.from(atob(part.base64), char => char.charCodeAt(0))), text);
  return Object.values(part).some(inner => contains(inner, text));
}

/**
 * Returns a page of the items that contain a text, in any letter case. Each has its index, and 'searched' counts the items so far.
 * A page may end within a batch. The next one, at the place 'rest', then reads that batch again, and skips its first items.
 * @param isWanted returns false once the user has asked for something else.
 */
export async function readMatches(id, place, text, isWanted) {
  const facts = await readFacts(id);
  const items = [];
  let rest = place;
  for (let batches = 1; ; batches++) {
    const page = await readPage(id, rest, BATCH);
    if (isText(page.type)) return readKey(id, FIRST_PAGE);
    if (page.place !== rest) [items.length, place] = [0, FIRST_PAGE];
    const { cursor, offset, skipped = 0 } = page.place;
    let at = skipped;
    for (; at < page.items.length && items.length < ITEMS; at++) {
      if (!contains(page.items[at], text.toLowerCase())) continue;
      items.push({ ...page.items[at], index: offset + at, near: neighboursOf(page.items, at, offset) });
    }
    rest = at < page.items.length ? { cursor, offset, skipped: at } : page.next && { cursor: page.next, offset: offset + at };
    if (rest && items.length < ITEMS && batches < SEARCHED / BATCH && isWanted()) continue;
    return { ...page, ...facts, items, place, rest, next: Boolean(rest), searched: offset + at };
  }
}

/** Returns the index and value of the items before and after one in a page, which begins at the offset. */
export const neighboursOf = (items, at, offset) =>
  [at - 1, at + 1].filter(one => one in items).map(one => ({ index: offset + one, value: items[one].value }));

/** Reads what a page does not have. The condition fails for every key that exists, so the node sends only headers. */
export async function readFacts(id) {
  if (!hasUrl(id)) return readTtl(database(), id);
  const headers = { 'If-None-Match': '*', 'Gache-Routing': 'proxy' };
  const answer = await send(`/key/${id}${inDatabase('?')}`, { headers, signal: AbortSignal.timeout(TIMEOUT) });
  if (answer.status !== 304) throw await refusalOf(answer);
  const left = answer.headers.get('Gache-Expires-In');
  return { revision: answer.headers.get('Gache-Revision'), expiresInMs: left === null ? undefined : Number(left) };
}
