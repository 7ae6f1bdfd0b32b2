// Shows one key: the value of a string, or the items of a collection.

import { copyLine } from './copy.js';
import { database } from './database.js';
import { byId, el, show } from './dom.js';
import { contentOf, groupTables, itemTable } from './items.js';
import { curlRead, curlReadItems, curlRemove, curlWrite, idOf, mayRead, nameOf } from './keytext.js';
import { paced } from './pace.js';
import { FIRST_PAGE, placeAfter, readKey } from './reads.js';
import { bytes, duration, t } from './text.js';
import { format, piecesOf } from './valuetext.js';

const RETRY = 2_000; // milliseconds
const PAUSE = 1_000; // milliseconds between two reads of a key that changes all the time
const LONG_NAME = 200; // characters; a longer one may have to be scrolled

let id = null;
let rights = null;
let result = null;
let fault = '';
let isGone = false; // then the result is the last one
let mode = null;
let isWhole = false;
let place = FIRST_PAGE; // of the page of items that is read
let item = null; // a copy of the item that is shown in full; it stays while its queue moves on
let wantsNewest = true;
let readAt = 0;
let asked = 0;
let readSoon = null;

/** Returns the id of the key whose value is shown, or null. */
export const openKey = () => id;

/** Shows a key, or nothing. */
export function openValue(key, who) {
  [id, rights, result, fault, isGone, mode, isWhole, place, item] = [key, who, null, '', false, null, false, FIRST_PAGE, null];
  readSoon = paced(PAUSE, () => id === key && readValue());
  draw();
  return key === null ? undefined : readValue();
}

/** Reads the value again after a change. A thousand changes in a second cause one read. */
export const followValue = () => readSoon();

/** Reads the value again. */
export async function readValue() {
  const mine = ++asked;
  const key = id;
  if (!mayRead(key)) {
    fault = t('no-url');
    draw();
    return;
  }
  const { told, error } = await readKey(key, place, result, wantsNewest).then(told => ({ told }), error => ({ error }));
  if (mine !== asked || key !== id) return;
  if (told) {
    if (told.type !== result?.type) item = null;
    [result, fault, isGone, place, readAt] = [told, '', false, told.place ?? FIRST_PAGE, performance.now()];
  } else if (error.code === 'key-not-found') {
    [fault, isGone, place] = [t('gone'), true, FIRST_PAGE];
  } else {
    fault = error.problem?.detail ?? t('not-read');
    if (error.problem?.retryable !== false) setTimeout(() => mine === asked && key === id && readValue(), RETRY);
  }
  draw();
}

/** Shows the 'first', 'previous' or 'next' page of items, if there is one. */
export function turnPage(to) {
  const wanted = to === 'next' ? result.next && placeAfter(result) : to === 'first' ? FIRST_PAGE : result.place.before;
  if (!wanted) return;
  place = wanted;
  readValue();
}

/** Shows streams from their newest or their oldest entry. */
export function chooseOrder(isNewestFirst) {
  [wantsNewest, place] = [isNewestFirst, FIRST_PAGE];
  readValue();
}

/** Shows all of the cell whose button has this number, below the table. Null closes it. */
export function openItem(at) {
  [item, mode, isWhole] = [at === null ? null : contentOf(at), null, false];
  draw();
  (byId('item')?.querySelector('pre') ?? byId('value').querySelector('.items'))?.focus();
}

/** Changes how the value is drawn. */
export function chooseMode(to) {
  mode = to;
  isWhole = false;
  draw();
}

/** Draws all of a long value. */
export function showWhole() {
  isWhole = true;
  draw();
}

/** Draws the time that is left, and the age of pending entries. */
export function tick() {
  if (result?.expiresInMs !== undefined || result?.pending?.length > 0) draw();
}

const closeButton = action => el('button', { type: 'button', 'data-do': action, 'aria-label': t('close') }, '×');

function draw() {
  if (id === null) {
    show(byId('value'));
    return;
  }
  const name = nameOf(id);
  const head = el('h3', null, el('span', { class: 'name', tabindex: name.length > LONG_NAME && 0 }, name), closeButton('close'));
  if (!result) {
    show(byId('value'), head, el('p', { class: fault && 'bad' }, fault || t('reading')));
    return;
  }
  const expires = result.expiresInMs === undefined || isGone ? null : result.expiresInMs - (performance.now() - readAt);
  const facts = [
    el('span', null, t('revision', { revision: result.revision })),
    !isGone && el('span', null, expires === null ? t('permanent') : t('expires', { time: duration(Math.max(0, expires)) })),
  ];
  const mayWrite = database() === 0 && rights.write.some(start => id.startsWith(idOf(start)));
  const { view, read, write } = result.type ? ofCollection(name, facts) : ofString(name, facts, expires !== null);
  show(byId('value'), head,
    el('p', { hidden: !fault }, el('span', { class: 'bad' }, fault), isGone && ` ${t('gone.value')}`), // always there: the rest keeps its place
    view,
    el('div', { class: 'lines' },
      !isGone && copyLine(read, t('line.read')),
      mayWrite && write && copyLine(write, t(isGone ? 'line.again' : 'line.write')),
      mayWrite && !isGone && copyLine(curlRemove(id, rights), t('line.remove'))));
}

function ofString(name, facts, expires) {
  const shown = format(result.value, mode, isWhole);
  return {
    view: textView(shown, t('value-of', { key: name }), facts),
    read: curlRead(id, rights, shown.isBinary),
    write: curlWrite(id, rights, result.value, expires),
  };
}

/** A collection has no line that changes it: a write over HTTP would replace it by a string. */
function ofCollection(name, facts) {
  const { type, count } = result;
  const order = (to, isChosen) => el('button', { type: 'button', 'data-do': to, 'aria-pressed': `${Boolean(isChosen)}` }, t(`order.${to}`));
  return {
    view: [
      el('p', { class: 'facts' }, el('b', null, t(`type.${type}`)), el('span', null, t(`size.${type}`, { n: count })), facts,
        type === 'stream' && el('span', { class: 'modes' }, order('newest', result.isNewestFirst), order('oldest', !result.isNewestFirst))),
      el('div', null, itemTable(result, name, isGone)),
      item !== null && el('div', { id: 'item' },
        el('h4', null, t('items.copy'), closeButton('close-item')), textView(format(item, mode, isWhole), t('items.copy'))),
      type === 'stream' && !isGone && el('div', { class: 'groups' }, groupTables(result, performance.now() - readAt)),
    ],
    read: curlReadItems(id, rights),
  };
}

function textView({ text, left, modes, chosen, size }, label, facts) {
  return [
    el('p', { class: 'facts' }, el('span', null, bytes(size)), facts,
      el('span', { role: 'group', 'aria-label': t('shown-as'), class: 'modes' }, modes.map(one =>
        el('button', { type: 'button', 'data-mode': one, 'aria-pressed': one === chosen ? 'true' : 'false' }, t(`as.${one}`))))),
    size === 0 ? el('p', null, t('empty-value')) : el('pre', { tabindex: 0, class: chosen, 'aria-label': label }, piecesOf(text)),
    left > 0 && el('button', { type: 'button', 'data-do': 'whole' }, t(chosen === 'hex' ? 'whole.bytes' : 'whole', { n: left })),
  ];
}
