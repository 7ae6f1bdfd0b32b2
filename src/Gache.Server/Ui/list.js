// The list of keys with a prefix, in folders that end at '/' and ':'. It reads page by page, and then follows the changes.

import { ask, isFinal } from './api.js';
import { copyButton } from './copy.js';
import { addressOf, database, hasOthers, inDatabase } from './database.js';
import { byId, el, show } from './dom.js';
import { DOCUMENT } from './json.js';
import {
  askablePrefix, curlRead, curlReadItems, folderEnd, foldersOf, hasLines, idOf, loginOf, nameOf, server, shortName,
} from './keytext.js';
import { paced } from './pace.js';
import { matcherOf } from './search.js';
import { measure } from './sizes.js';
import { Sorted } from './sorted.js';
import { bytes, duration, t } from './text.js';

const PAGE = 1_000; // keys in an answer, the most that a node gives
const FIRST = 20_000; // keys that are read without being asked to
const MORE = 100_000; // keys that "read on" reads
const SKIPPED = 10; // keys that a search does not want count as one, because they take no memory
const ROWS = 300; // rows that are drawn at once
const RETRY = 2_000; // milliseconds
const PAUSE = 250; // milliseconds between two drawings of changes

let prefix = '';
let search = { pattern: '', type: '' };
let matches = null;
let searched = 0; // keys that were read, wanted or not
let rights = null;
let keys = new Map(); // the rows of all keys that were read, by id
let folders = new Map(); // the rows of the folders, by id: the number of their keys, and the first one
let branches = new Sorted(); // the same rows
let leaves = new Sorted(); // the rows of keys that are in no folder
let gone = new Map(); // keys that were removed while the list is being read, and the revision of that
let cursor = null; // null once everything was read
let gap = null; // where keys are missing, because no node serves them now
let isAgain = false; // the gap is read once more
let reading = null;
let fault = '';
let retry = 0;
let rows = ROWS;
let open = null; // the id of the key whose value is shown
let onPlace = null;

/** Returns true if the user may read all keys with this prefix. */
export const mayList = (id, who) => who.read.some(start => id.startsWith(idOf(start)));

/**
 * Shows the keys with a prefix whose rest matches a pattern, and that have a type. Both may be empty.
 * @param place is called once, with the place from which a watch misses no change since this call, or with undefined.
 */
export function list(start, { pattern, type }, who, place = null) {
  reading?.abort();
  clearTimeout(retry);
  [keys, folders, branches, leaves, gone] = [new Map(), new Map(), new Sorted(), new Sorted(), new Map()];
  [prefix, rights, cursor, gap, isAgain, fault, rows] = [start, who, '', null, false, '', ROWS];
  [search, matches, searched] = [{ pattern, type }, matcherOf(pattern), 0];
  onPlace = place;
  draw();
  return mayList(prefix, rights) ? read(FIRST) : undefined;
}

const hasName = id => id.startsWith(prefix) && matches(id.slice(prefix.length));
const hasType = type => !search.type || search.type === (type ?? 'string');

/** The matches of a pattern are in no folders. */
const endOfFolder = id => (search.pattern ? -1 : folderEnd(id, prefix));

function tellPlace(place) {
  onPlace?.(place);
  onPlace = null;
}

/** Reads more keys, if there are more. */
export const readOn = () => read(MORE);

/** Stops reading. The keys that were read stay. */
export function stop() {
  reading?.abort();
  reading = null;
  clearTimeout(retry);
  tellPlace();
  draw();
}

/** Draws more of the rows. */
export function showMore() {
  rows += ROWS * 3;
  draw();
}

/** Marks the key whose value is shown. */
export function mark(id) {
  open = id;
  draw();
}

async function read(most) {
  clearTimeout(retry);
  const mine = new AbortController();
  reading = mine;
  let drawn = 0;
  let count = 0;
  try {
    while (count < most && cursor !== null) {
      const place = cursor ? `&cursor=${encodeURIComponent(cursor)}` : '';
      const path = `/keys?limit=${PAGE}&prefix=${askablePrefix(prefix)}${inDatabase('&')}${place}`;
      const page = await (await ask(path, { signal: mine.signal })).json();
      if (reading !== mine) return;
      tellPlace(page.watch);
      const wanted = page.keys.map(one => ({ ...one, id: idOf(one.key) })).filter(({ id, type }) => hasType(type) && hasName(id));
      searched += page.keys.length;
      count += wanted.length + (page.keys.length - wanted.length) / SKIPPED;
      add(wanted.filter(({ id, revision }) => !(gone.get(id) > revision)));
      cursor = page.cursor ?? null;
      if (isAgain) [gap, isAgain] = [null, false];
      if (!gap) fault = '';
      if (performance.now() - drawn > 400) {
        draw();
        drawn = performance.now();
      }
    }
  } catch (error) {
    if (reading !== mine) return;
    tellPlace();
    const { detail, cursor: here, skip } = error.problem ?? {};
    fault = detail ?? t('not-read');
    if (skip && !isAgain) {
      gap ??= here; // the other keys come first
      cursor = skip;
      return read(most - count);
    }
    cursor = isAgain ? null : here ?? cursor;
    if (!isAgain && !isFinal(error)) retry = setTimeout(() => read(most - count), RETRY);
  }
  reading = null;
  if (cursor === null && gap) retry = setTimeout(readGap, RETRY);
  else if (cursor === null) gone.clear();
  draw();
}

function readGap() {
  [cursor, isAgain] = [gap, true];
  return read(MORE);
}

/** Adds the keys that are not listed yet. */
function add(found) {
  const freshLeaves = [];
  const freshBranches = [];
  for (const { id, type, count } of found) {
    if (keys.has(id)) continue;
    const row = { id, name: '', type: type === 'string' ? undefined : type, count };
    keys.set(id, row);
    const end = endOfFolder(id);
    if (end < 0) {
      row.name = nameOf(id);
      freshLeaves.push(row);
      continue;
    }
    const start = id.slice(0, end);
    if (!folders.has(start)) {
      folders.set(start, { id: start, name: nameOf(start), count: 0, first: row });
      freshBranches.push(folders.get(start));
    }
    folders.get(start).count++;
  }
  leaves.add(freshLeaves);
  branches.add(freshBranches);
}

function remove(row) {
  keys.delete(row.id);
  const end = endOfFolder(row.id);
  if (end < 0) {
    leaves.remove(row);
    return;
  }
  const folder = folders.get(row.id.slice(0, end));
  if (folder.first === row) folder.first = null;
  if (--folder.count > 0) return;
  folders.delete(folder.id);
  branches.remove(folder);
}

/** Applies changes that a watch reported. */
export function follow(events) {
  const put = [];
  let isChanged = false;
  for (const event of new Map(events.map(one => [one.id, one])).values()) { // only the last change of each key counts
    const { kind, id, revision } = event;
    if (!hasName(id)) continue;
    const row = keys.get(id);
    if (kind === 'put' && hasType(event.type)) {
      gone.delete(id);
      remeasure(id);
      if (!row) put.push(event);
      else if (row.type !== event.type || row.count !== event.count) [row.type, row.count, isChanged] = [event.type, event.count, true];
      continue;
    }
    if (cursor !== null || gap) gone.set(id, revision);
    if (!row) continue;
    remove(row);
    isChanged = true;
  }
  add(put);
  if (put.length > 0 || isChanged) drawSoon();
}

const drawSoon = paced(PAUSE, draw);

/** Marks a key's size and TTL as old. */
export const remeasure = id => delete keys.get(id)?.dueAt;

/** Returns the rows of the keys that are in sight, each with its element. */
function rowsInSight() {
  const box = byId('list').querySelector('.rows');
  if (document.hidden || !box?.offsetParent) return [];
  return [...box.children]
    .filter(line => line.offsetTop + line.offsetHeight > box.scrollTop && line.offsetTop < box.scrollTop + box.clientHeight)
    .map(line => ({ line, row: keys.get(line.firstChild.dataset.key) })).filter(({ row }) => row);
}

/** Reads the sizes and TTLs of the rows in sight if they are old, and counts the TTLs down. */
export const tickList = paced(2 * PAUSE, async () => {
  await measure(rowsInSight().map(({ row }) => row));
  for (const { line, row } of rowsInSight()) show(line, [...keyRow(row).childNodes]);
});

/** Draws the texts again in another language. */
export const redrawList = draw;

function draw() {
  if (!rights) return;
  const isAllowed = mayList(prefix, rights);
  const isWhole = cursor === null && !gap;
  show(byId('path'), el('a', { href: addressOf(database(), ''), 'data-prefix': '' }, t('all-keys')),
    foldersOf(prefix).map((folder, at, all) =>
      el('a', { href: addressOf(database(), folder), 'data-prefix': folder }, nameOf(folder.slice((all[at - 1] ?? '').length)))));
  show(byId('count'),
    !isAllowed ? t('choose-prefix') : isWhole ? t('count', { n: keys.size })
      : (searched > 0 || !fault) && t(search.pattern || search.type ? 'count.searched' : 'count.some', { n: keys.size, searched }),
    isAllowed && cursor !== null && (reading ? el('button', { type: 'button', 'data-do': 'stop' }, t('stop')) : el('button', { type: 'button', 'data-do': 'read-on' }, t('read-on'))),
    fault && el('span', { class: 'bad' }, fault));

  if (!isAllowed) {
    const starts = rights.read.map(idOf).filter(start => start.startsWith(prefix));
    show(byId('list'), el('ul', { class: 'rows' }, starts.map(start => folderRow(start, null))));
    return;
  }
  if (isWhole && keys.size === 0) {
    show(byId('list'), empty());
    return;
  }
  const all = branches.rows.length + leaves.rows.length;
  const shownFolders = branches.rows.slice(0, rows);
  show(byId('list'),
    el('p', { class: 'heads' }, ['column.key', 'search.type', 'column.size', 'ttl'].map(name => el('span', null, t(name)))),
    el('ul', { class: 'rows' },
      // A folder with one key would only be in the way.
      shownFolders.map(({ id, count, first }) => (count === 1 && first && isWhole ? keyRow(first) : folderRow(id, count, isWhole))),
      leaves.rows.slice(0, rows - shownFolders.length).map(keyRow)),
    all > rows && el('button', { type: 'button', 'data-do': 'show-more' }, t('show-more', { n: all - rows })));
  tickList();
}

function empty() {
  if (search.pattern || search.type) return el('p', null, t(search.pattern ? 'search.none' : 'no-keys'));
  if (database() || hasOthers()) return el('p', null, t(prefix ? 'no-keys.database' : 'empty.database', { n: database() }));
  if (prefix || !rights.write.includes('')) return el('p', null, t('no-keys'));
  const line = `curl ${loginOf(rights)}-L -d hello ${server()}/key/greeting`;
  return el('div', { class: 'empty' }, el('p', null, t('empty')), el('span', { class: 'line' }, el('code', { tabindex: 0 }, line), copyButton(line, t('copy'), t('copy.line', { line }))), el('p', null, t('empty.then')));
}

const folderRow = (id, count, isWhole) => el('li', null,
  el('button', { type: 'button', class: 'folder', 'data-prefix': id }, shortName(id, prefix)),
  count !== null && el('span', { class: 'number' }, t(isWhole ? 'count' : 'count.least', { n: count })));

function keyRow({ id, type, count, size, expiresAt }) {
  const isCollection = type && type !== DOCUMENT;
  const length = type ? count : size;
  const left = expiresAt - performance.now();
  const name = shortName(id, prefix);
  return el('li', { class: id === open && 'open' },
    el('button', { type: 'button', class: 'key', 'data-key': id, 'aria-current': id === open && 'true' }, name || el('i', null, t('items.empty'))),
    el('span', { class: 'type' }, t(`type.${type ?? 'string'}`)),
    el('span', { class: 'length' }, isCollection ? t(`size.${type}`, { n: count }) : length !== undefined && bytes(length)),
    el('span', { class: 'ttl' }, expiresAt && (left === Infinity ? '–' : duration(left))),
    hasLines(id) && copyButton((isCollection ? curlReadItems : curlRead)(id, rights), 'curl', t('copy.read', { key: name })));
}
