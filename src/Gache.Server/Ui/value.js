// Shows one key: the value of a string or document, or the items of a collection. Its buttons change the key.

import { isFinal } from './api.js';
import { isWatched } from './changes.js';
import { copyLine } from './copy.js';
import { database } from './database.js';
import { byId, el, show } from './dom.js';
import { beginEdit, isTooLarge, placeEditor } from './editor.js';
import { contentOf, groupTables, itemTable, targetOf, verbButton } from './items.js';
import { removeItem } from './itemwrites.js';
import { curlRead, curlReadItems, curlRemove, curlWrite, hasLines, nameOf } from './keytext.js';
import { remeasure } from './list.js';
import { paced } from './pace.js';
import { FIRST_PAGE, placeAfter, readFacts, readKey, readMatches } from './reads.js';
import { bytes, duration, t } from './text.js';
import { format, piecesOf } from './valuetext.js';
import { deleteKey, failureText, isInDoubt, mayWrite, parseTtl, reasonOf, setTtl, ttlText } from './writes.js';

const RETRY = 2_000; // milliseconds
const PAUSE = 1_000; // milliseconds between two reads of a key that changes all the time
const DRIFT = 2_000; // milliseconds by which two reads of the same TTL may differ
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
let filter = '';
let typing = 0; // the timer that applies the filter
let change = null; // the open form: its kind ('ttl', 'delete' or 'remove'), the target to remove, its fault, isInDoubt and isTyped
let wantsNewest = true;
let readAt = 0; // of the items. The TTL is read more often, and the result has its time
let asked = 0;
let readSoon = null;
let checkedRevision;
let isRefused = false; // the node refuses to tell the revision and the TTL

/** Returns the id of the key whose value is shown, or null. */
export const openKey = () => id;

/** Shows a key, or nothing. */
export function openValue(key, who) {
  [id, rights, result, fault, isGone, mode, isWhole, place, item] = [key, who, null, '', false, null, false, FIRST_PAGE, null];
  [filter, change, isRefused] = ['', null, false];
  readSoon = paced(PAUSE, () => id === key && refreshValue());
  draw();
  return key === null ? undefined : readValue();
}

/** Reads the value again after a change. A thousand changes in a second cause one read. */
export const followValue = () => readSoon();

/** Reads the value again, if a key is open. */
export const refreshValue = async () => id !== null && readValue();

/** Reads the open key's TTL, whose changes no watch reports. It reads the value, too, if that has changed. */
export async function checkValue() {
  if (id === null || isRefused || byId('keys').hidden) return;
  const [mine, key, last] = [asked, id, result];
  const { facts, error } = await readFacts(key).then(facts => ({ facts }), error => ({ error }));
  if (mine !== asked || key !== id || last !== result) return;
  if (error) {
    if (error.code !== 'key-not-found') isRefused = isFinal(error);
    else if (!isGone) readSoon();
    return;
  }
  const known = fault ? checkedRevision : result?.revision; // a read that has failed is worth repeating only after a change
  checkedRevision = facts.revision;
  if (isGone || (facts.revision === undefined ? !isWatched(id) && !fault : facts.revision !== known)) readSoon();
  if (!result || isGone) return;
  const endsAt = (at, { expiresInMs }) => (expiresInMs === undefined ? 0 : at + expiresInMs);
  if (Math.abs(endsAt(performance.now(), facts) - endsAt(result.readAt, result)) > DRIFT) remeasure(id);
  Object.assign(result, { expiresInMs: facts.expiresInMs, readAt: performance.now() });
  draw();
}

/** Reads the open key again. */
export async function readValue() {
  const mine = ++asked;
  const key = id;
  const isWanted = () => mine === asked && key === id;
  const reading = filter ? readMatches(key, place, filter, isWanted) : readKey(key, place, result, wantsNewest);
  const { told, error } = await reading.then(told => ({ told }), error => ({ error }));
  if (!isWanted()) return;
  if (told) {
    if (told.type !== result?.type) item = null;
    if (!told.type) filter = '';
    readAt = performance.now();
    [result, fault, isGone, place] = [{ ...told, readAt }, '', false, told.place ?? FIRST_PAGE];
  } else if (error.code === 'key-not-found') {
    [fault, isGone, place, filter, change] = [t('gone'), true, FIRST_PAGE, '', null];
  } else {
    fault = error.problem?.detail ?? t('not-read');
    if (error.problem?.retryable !== false) setTimeout(() => isWanted() && readValue(), RETRY);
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

const timeLeft = () => result.expiresInMs - (performance.now() - result.readAt);

/** Draws the time that is left, and the age of pending entries. */
export function tick() {
  if (result?.expiresInMs !== undefined || result?.pending?.length > 0) draw();
}

/** Opens the editor for the value that is shown. */
export const editValue = () => beginEdit(id, result);

/** Begins to 'add' an item to the collection, or to 'edit' or 'remove' the one in a row. */
export function changeItem(verb, row) {
  const target = verb === 'add' ? { base: null, item: { type: result.type } } : targetOf(result, row);
  if (verb === 'remove') askChange(verb, target);
  else beginEdit(id, target.base, target.item);
}

/** Opens the form that changes the 'ttl' or confirms to 'delete' the key or to 'remove' an item. Null closes it. */
export function askChange(kind, target) {
  const opener = change?.kind === 'remove' ? `[data-field="${change.target.item.mark}"] + td :last-child` : `[data-do=${change?.kind}]`;
  change = kind && { kind, target };
  draw();
  if (kind === 'ttl' && result?.expiresInMs !== undefined) {
    byId('ttl').value = ttlText(timeLeft());
    byId('ttl').select();
  }
  byId('value').querySelector(kind ? '.change :is(input, [data-do])' : opener)?.focus(); // a second Enter must not delete
}

async function submitChange() {
  const [mine, key] = [change, id];
  if (mine.isRunning) return;
  mine.isRunning = true;
  try {
    if (mine.kind === 'delete') await deleteKey(database(), key);
    else if (mine.kind === 'remove') await removeItem({ db: database(), id: key, ...mine.target });
    else if (mine.isTyped) await setTtl(database(), key, parseTtl(byId('ttl').value));
  } catch (error) {
    mine.isInDoubt ||= isInDoubt(error);
    [mine.fault, mine.isRunning] = [failureText(reasonOf(error), mine.isInDoubt), false];
    draw();
    return;
  }
  remeasure(key);
  if (key !== id) return;
  if (change === mine) askChange(null);
  if (mine.kind === 'delete') byId('value').querySelector('[data-do=close]').focus();
  if (mine.kind === 'remove') byId('value').focus(); // its row goes
  readValue();
}

function applyFilter() {
  clearTimeout(typing);
  if (!byId('filter')) return;
  [filter, place] = [byId('filter').value.trim(), FIRST_PAGE];
  readValue();
}

byId('value').addEventListener('input', ({ target }) => {
  if (target.id === 'ttl') change.isTyped = true;
  if (target.id !== 'filter') return;
  clearTimeout(typing);
  typing = setTimeout(applyFilter, 250);
});

byId('value').addEventListener('submit', event => {
  event.preventDefault();
  if (event.target.matches('.change')) submitChange();
  else applyFilter();
});

byId('value').addEventListener('keydown', ({ key }) => key === 'Escape' && change && askChange(null));

const button = (action, text, look) => el('button', { type: 'button', 'data-do': action, class: look }, text);

/** A key that cannot be read, such as a very long string, can still be deleted. */
function actions() {
  if (isGone || !(result || fault) || !mayWrite(id, rights)) return null;
  const isText = result && !result.type;
  const why = isText && isTooLarge(result.value) && t('edit.large');
  return [
    el('p', { class: 'actions' },
      isText && !why && button('edit', t('verb.edit'), 'primary'),
      result?.type && verbButton('add'),
      button('ttl', t('ttl.change')), button('delete', t('delete'), 'bad'), why && el('small', null, why)),
    change && el('form', { id: `change-${change.kind}`, class: 'change actions' },
      change.kind === 'ttl' ? [
        el('label', { for: 'ttl' }, t('ttl.new')), el('input', { id: 'ttl', autocomplete: 'off', autocapitalize: 'off' }),
        el('button', { class: 'primary' }, t('save')), button('keep', t('cancel')),
      ] : [
        el('span', { role: 'alert' }, change.target ? t('item.delete', { name: change.target.item.label }) : t('question.delete')),
        button('keep', t('cancel')), el('button', { class: 'bad' }, t('delete.yes')),
      ],
      change.fault && el('p', { class: 'bad', role: 'alert' }, change.fault)),
  ];
}

const closeButton = action => el('button', { type: 'button', 'data-do': action, 'aria-label': t('close') }, '×');

function draw() {
  const focused = document.activeElement;
  byId('value').dataset.open = `${database()}:${id}`;
  drawKey();
  placeEditor(focused);
}

function drawKey() {
  if (id === null) {
    show(byId('value'));
    return;
  }
  const name = nameOf(id) || t('items.empty');
  const head = [
    el('h3', null, el('span', { class: 'name', tabindex: name.length > LONG_NAME && 0 }, name), closeButton('close')),
    el('div', null, actions()),
  ];
  if (!result) {
    show(byId('value'), head, el('p', { class: fault && 'bad' }, fault || t('reading')));
    return;
  }
  const expires = result.expiresInMs === undefined || isGone ? null : timeLeft();
  const facts = [
    result.revision !== undefined && el('span', null, t('revision', { revision: result.revision })),
    !isGone && el('span', null, expires === null ? t('permanent') : t('expires', { time: duration(Math.max(0, expires)) })),
  ];
  const hasWriteLines = database() === 0 && mayWrite(id, rights);
  const { view, read, write } = result.type ? ofCollection(name, facts) : ofString(name, facts, expires !== null);
  show(byId('value'), head,
    el('p', { hidden: !fault }, el('span', { class: 'bad' }, fault), isGone && ` ${t('gone.value')}`), // always there: the rest keeps its place
    view,
    hasLines(id) && el('div', { class: 'lines' },
      !isGone && copyLine(read, t('line.read')),
      hasWriteLines && write && copyLine(write, t(isGone ? 'line.again' : 'line.write')),
      hasWriteLines && !isGone && copyLine(curlRemove(id, rights), t('line.remove'))));
}

function ofString(name, facts, expires) {
  const shown = format(result.value, mode, isWhole);
  return {
    view: textView(shown, t('value-of', { key: name }), facts, t(result.isDocument ? 'type.ReJSON-RL' : 'type.string')),
    read: curlRead(id, rights, shown.isBinary),
    write: curlWrite(id, rights, result.value, expires, result.isDocument),
  };
}

/** A collection has no line that changes it: a write over HTTP would replace it by a string. */
function ofCollection(name, facts) {
  const { type, count } = result;
  const order = (to, isChosen) => el('button', { type: 'button', 'data-do': to, 'aria-pressed': `${Boolean(isChosen)}` }, t(`order.${to}`));
  return {
    view: [
      el('p', { class: 'facts' }, el('b', null, t(`type.${type}`)), el('span', null, t(`size.${type}`, { n: count })), facts,
        type === 'stream' && !filter
          && el('span', { class: 'modes' }, order('newest', result.isNewestFirst), order('oldest', !result.isNewestFirst))),
      el('form', null, !isGone && el('input',
        { id: 'filter', type: 'search', autocomplete: 'off', placeholder: t('items.filter'), 'aria-label': t('items.filter') })),
      el('div', null, itemTable(result, name, isGone, !isGone && mayWrite(id, rights))),
      item !== null && el('div', { id: 'item' },
        el('h4', null, t('items.copy'), closeButton('close-item')), textView(format(item, mode, isWhole), t('items.copy'))),
      type === 'stream' && !isGone && el('div', { class: 'groups' }, groupTables(result, performance.now() - readAt)),
    ],
    read: curlReadItems(id, rights),
  };
}

function textView({ text, left, modes, chosen, size }, label, facts, type) {
  return [
    el('p', { class: 'facts' }, type && el('b', null, type), el('span', null, bytes(size)), facts,
      el('span', { role: 'group', 'aria-label': t('shown-as'), class: 'modes' }, modes.map(one =>
        el('button', { type: 'button', 'data-mode': one, 'aria-pressed': one === chosen ? 'true' : 'false' }, t(`as.${one}`))))),
    size === 0 ? el('p', null, t('empty-value')) : el('pre', { tabindex: 0, class: chosen, 'aria-label': label }, piecesOf(text)),
    left > 0 && el('button', { type: 'button', 'data-do': 'whole' }, t(chosen === 'hex' ? 'whole.bytes' : 'whole', { n: left })),
  ];
}
