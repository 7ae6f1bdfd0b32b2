// The editor of strings, documents and the items of collections. Its text stays until it is saved or discarded, whatever else is shown.

import { Refused } from './api.js';
import { readTtl } from './commandreads.js';
import { database } from './database.js';
import { byId, el, show } from './dom.js';
import { isAppended, isScore, listChanged, readItem, scoreText, storeItem } from './itemwrites.js';
import { errorIn, indented, isJson, minified } from './json.js';
import { bytesAsText, bytesOf, idOf, idOfName, jsonOf, nameOf, visible } from './keytext.js';
import { hunksOf, linesOf, mergeLines, mergeMembers, withLineEnds } from './merge.js';
import { paced } from './pace.js';
import { readText } from './reads.js';
import { t } from './text.js';
import { failureText, isInDoubt, parseTtl, reasonOf, setTtl, store, ttlText } from './writes.js';

const MOST_CHARACTERS = 1 << 20; // a textarea with more reacts slowly
const PAUSE = 200; // milliseconds between two checks while the user types
const JUST_SET = 5_000; // milliseconds for which a TTL counts as the one that this save has set

/** What the name and the value of each type's items are called. Items of lists and sets have no name. */
const PARTS = { hash: ['field', 'value'], zset: ['member', 'score'], stream: ['field', 'value'], list: [null, 'value'], set: [null, 'member'] };

const form = byId('editor');
const field = byId('text');

/**
 * The open edit, or null. It has the key's db, id and isDocument, and:
 * - item: as targetOf returns it; undefined if the whole key is edited
 * - base: the stored version that saving replaces; null for a new key or item
 * - original: the text that the field was filled with, with its own line ends
 * - isEscaped: true if the text stands for bytes, as \xff does
 * - lost: the tries whose outcome is unknown, each with its place, value and ttl
 * - theirs: the stored version, after a conflict
 * - question: 'discard', 'invalid' or 'again', while the user must confirm that
 */
let edit = null;
let user = null;
let onEnd = () => {};

/** Sets the function that is called when the user ends an edit. It gets the db and id of a saved key or null, and the item. */
export function afterEdit(listener) {
  onEnd = listener;
}

const isBinary = value => typeof value !== 'string' || value.includes('\0');

/** Returns true if a value is too large for the editor. A byte may take four characters there. */
export const isTooLarge = value => (value.base64 ?? value).length > (isBinary(value) ? MOST_CHARACTERS / 4 : MOST_CHARACTERS);

const isSame = (one, other) => JSON.stringify(one) === JSON.stringify(other);
const textOf = ({ value, isDocument }) => (isDocument ? indented(value) : isBinary(value) ? bytesAsText(bytesOf(idOf(value))) : value);

function isChanged() {
  if (!edit) return false;
  const { base, lost, isEscaped } = edit;
  if (!base) return field.value !== '' || lost.length > 0;
  return lost.length > 0 || isEscaped !== isBinary(base.value) || field.value !== textOf(base).replace(/\r\n?/g, '\n');
}

function typedValue() {
  if (edit.isDocument) return minified(field.value).toWellFormed();
  if (edit.isEscaped) return jsonOf(idOfName(field.value.replace(/\\x[\dA-F]{2}/gi, escape => escape.toLowerCase())));
  return edit.item?.type === 'zset' ? scoreText(field.value) : withLineEnds(field.value, edit.original).toWellFormed();
}

/** Opens the editor for a value that was read. Without one it creates the item, or else a key whose name begins with the id. */
export function beginEdit(id, base = null, item = undefined) {
  const isMoved = item?.place && edit?.item?.place && edit.db === database() && edit.id === id && isSame(edit.base.value, base.value);
  if (isMoved && !edit.isSaving) {
    Object.assign(edit, { item, theirs: null, fault: '' }); // the user has found the item again, and the text goes there
  } else if (isChanged() || edit?.isSaving) {
    edit.fault = t('edit.unsaved');
  } else {
    const isDocument = Boolean(base?.isDocument);
    edit = { db: database(), id, item, isDocument, base, wasJson: base !== null && !isBinary(base.value) && isJson(base.value), lost: [] };
    [byId('new-name').value, byId('new-type').value] = [nameOf(item ? item.name ?? '' : id), isDocument ? 'json' : 'string'];
    byId('new-ttl').value = base?.expiresInMs === undefined ? '' : ttlText(base.expiresInMs); // in case the key must be created again
    fill(base ?? { value: '' });
  }
  drawEditor();
  (asksName(edit) ? byId('new-name') : field).focus();
}

const asksName = ({ base, item }) => !base && (!item || PARTS[item.type][0] !== null);

function fill(version) {
  edit.isEscaped = isBinary(version.value);
  field.value = edit.original = textOf(version);
  field.setSelectionRange(0, 0);
}

/** Makes way for another key. An editor with unsaved text stays, above that key. */
export function leaveEditor() {
  if (isChanged() || edit?.isSaving) edit.isAside = true;
  else close();
  drawEditor();
}

/** Drops the text of another user. It survives an expired token, because that user may log in again. */
export function enterEditor(name) {
  if (name === 'anyone' || name === user) return;
  if (user !== null) close();
  user = name;
}

function close() {
  [edit, field.value] = [null, ''];
  drawEditor();
}

function end(saved) {
  const ended = edit;
  close();
  onEnd(saved, ended.item);
}

/** Puts the caret on the first error in the JSON. Returns false if there is none. */
function showError() {
  const at = errorIn(field.value);
  if (at < 0) return false;
  field.setSelectionRange(at, at);
  field.focus();
  return true;
}

async function save(isConfirmed = false) {
  if (edit.base && !isChanged()) return end(null);
  if ((edit.isDocument || (edit.wasJson && !isConfirmed)) && showError()) {
    if (edit.isDocument) edit.fault = failureText(t('edit.not-json'), mayBeSaved(edit));
    else edit.question = 'invalid';
    return;
  }
  if (edit.item?.type === 'zset' && !isScore(typedValue())) {
    edit.fault = failureText(t('edit.not-score'), mayBeSaved(edit));
    return;
  }
  if (!edit.base && isAppended(edit.item?.type) && edit.lost.length > 0 && !isConfirmed) {
    edit.question = 'again';
    return;
  }
  const mine = edit;
  mine.isSaving = true;
  drawEditor();
  try {
    if (await write(mine, typedValue()) && edit === mine) end(mine);
  } catch (error) {
    mine.fault = failureText(reasonOf(error), mayBeSaved(mine));
  }
  mine.isSaving = false;
  if (edit?.theirs && !edit.fault) {
    drawEditor();
    byId('theirs').querySelector('del, ins')?.scrollIntoView({ block: 'nearest' });
    byId('merge').focus();
  }
}

const placeOf = ({ id, item }) => `${id} ${item?.name ?? ''}`; // a second try may have another name
const mayBeSaved = mine => mine.lost.some(({ place }) => place === placeOf(mine));
const refusal = why => new Refused(412, { detail: t(why) });

/** Returns true if the key has the value now, and false after a conflict, which it notes in the edit. Throws after any other failure. */
async function write(mine, value) {
  const { db, item, base } = mine;
  if (asksName(mine)) {
    const name = idOfName(byId('new-name').value.trim());
    if (!name) throw refusal('edit.no-name');
    if (item) item.name = name;
    else mine.id = name;
  }
  const isNewKey = !base && !item;
  const ttl = isNewKey ? parseTtl(byId('new-ttl').value) : null;
  try {
    if (await (item ? storeItem(mine, value) : store(mine, value, ttl))) return true;
  } catch (error) {
    if (isInDoubt(error)) mine.lost.push({ place: placeOf(mine), value, ttl });
    throw error;
  }

  const stored = item ? await readItem(mine, value)
    : await readText(db, mine.id).catch(error => (error.code === 'key-not-found' ? null : Promise.reject(error)));
  const fits = stored?.value !== undefined && !stored.type && stored.isDocument === mine.isDocument && !isTooLarge(stored.value);
  const own = fits && mine.lost.findLast(one => one.place === placeOf(mine) && isSame(one.value, stored.value));
  if (own && isNewKey && own.ttl !== ttl) await setTtl(db, mine.id, ttl);
  if (fits && isSame(stored.value, value) && (own || !isNewKey || await hasTtl(mine, ttl))) return true;
  if (own) { // an earlier try was applied, and the user has typed on
    [mine.base, mine.theirs, mine.lost] = [stored, null, []];
    return write(mine, value);
  }
  if (!base) throw refusal(mayBeSaved(mine) ? 'edit.other-value' : item ? 'item.exists' : 'edit.exists');
  const mayHaveMoved = item?.place?.count > 1 && item.place.others.length === 0;
  if (fits && !mayHaveMoved) {
    mine.theirs = stored;
    return false;
  }
  if (item?.place) throw listChanged();
  [mine.base, mine.theirs] = [null, null];
  throw refusal(stored ? 'edit.replaced' : item ? 'item.gone' : 'edit.gone');
}

/** Returns true if a key has about this TTL. A browser or proxy may repeat a request whose answer was lost, and the page never knows. */
async function hasTtl({ db, id }, ttl) {
  const { expiresInMs } = await readTtl(db, id);
  return ttl === null ? expiresInMs === undefined : Math.abs(ttl - expiresInMs) < JUST_SET;
}

function merge() {
  const { base, theirs, isDocument } = edit;
  if (isDocument && showError()) return;
  const versions = [base.value, typedValue(), theirs.value];
  const value = versions.some(isBinary) ? null : (isDocument ? mergeMembers : mergeLines)(...versions);
  if (value === null) {
    edit.fault = t('conflict.overlap');
  } else {
    [edit.base, edit.theirs, edit.note] = [theirs, null, t('conflict.merged')];
    fill({ value, isDocument });
  }
  field.focus();
}

const actions = {
  save,
  merge,
  'save-anyway': () => save(true),
  overwrite: () => {
    if (edit.isDocument && showError()) return undefined;
    [edit.base, edit.theirs] = [edit.theirs, null];
    return save();
  },
  indent: () => {
    if (!showError()) field.value = indented(field.value);
  },
  leave: () => {
    if (isChanged()) edit.question = 'discard';
    else end(null);
  },
  discard: () => end(null),
  'keep-editing': () => field.focus(),
};

async function act(name) {
  if (!edit || edit.isSaving) return;
  [edit.fault, edit.note, edit.question] = ['', '', null];
  await actions[name]();
  drawEditor();
  byId('keep-editing')?.focus(); // a second Enter must not say yes
}

const button = (id, text, look) => el('button', { type: 'button', id, class: look, 'aria-disabled': edit.isSaving && 'true' }, text);

/** Puts the editor into the cell of its item. While that cell is not drawn, and for a whole key, it stands above the value. */
export function placeEditor(focused = document.activeElement) {
  const isOpen = edit?.base && edit.item && byId('value').dataset.open === `${edit.db}:${edit.id}`;
  const cell = isOpen && byId('value').querySelector(`[data-field="${edit.item.mark}"]`);
  if (form.parentNode === (cell || byId('value').parentNode)) return;
  if (cell) cell.append(form);
  else byId('value').before(form);
  if (form.contains(focused)) focused.focus({ preventScroll: true });
}

/** Draws all but the user's own text. */
export function drawEditor() {
  const item = edit?.item;
  placeEditor();
  form.hidden = !edit;
  form.classList.toggle('of-item', Boolean(item));
  byId('value').hidden = Boolean(edit && !edit.isAside && !item);
  byId('theirs').hidden = !edit?.theirs;
  show(byId('theirs').lastElementChild, edit?.theirs && marked(textOf(edit.theirs), textOf(edit.base)));
  if (!edit) return;
  const { db, id, base, theirs, question, fault, note } = edit;
  const isChecked = edit.isDocument || edit.wasJson || (!edit.isEscaped && /^\s*(\{\s*"|\[\s*[{"])/.test(field.value));
  field.readOnly = Boolean(edit.isSaving);
  const [namePart, valuePart] = PARTS[item?.type] ?? [null, 'value'];
  byId('new').hidden = !asksName(edit);
  show(byId('new-name').labels[0], namePart ? t(`item.${namePart}`) : t('column.key'));
  const title = item ? `${nameOf(id)} › ${base ? item.label ?? nameOf(item.name ?? '') : t('item.new')}` : base && nameOf(id);
  show(byId('editor-title'), title === null ? t('edit.new') : el('span', { class: 'name' }, title),
    (db > 0 || database() > 0) && el('small', null, t('database.number', { n: db })));
  show(field.labels[0], theirs ? t('conflict.mine') : t(`item.${valuePart}`));
  show(byId('check'), edit.isEscaped ? t('edit.binary') : isChecked && verdictOn(field.value));
  show(byId('notice'), theirs && el('p', null, failureText(t('conflict'), mayBeSaved(edit))), Boolean(note) && el('p', null, note),
    Boolean(fault) && el('p', { class: 'bad' }, fault),
    question && el('p', null, t(`question.${question}`)));
  show(byId('editor-actions'), question ? [
    button('keep-editing', t('edit.keep')),
    question === 'discard' ? button('discard', t('edit.discard'), 'bad') : button('save-anyway', t('edit.anyway'), 'bad'),
  ] : [
    theirs ? button('merge', t('conflict.merge'), 'primary') : button('save', t('save'), 'primary'),
    theirs && button('overwrite', t('conflict.overwrite'), 'bad'),
    button('leave', t('cancel')),
    isChecked && button('indent', t('edit.indent')),
    !theirs && el('small', null, t('edit.keys')),
  ]);
}

function verdictOn(text) {
  const at = errorIn(text);
  if (at < 0) return el('span', { class: 'valid' }, t('json.valid'));
  const lines = text.slice(0, at).split('\n');
  return text && el('span', { class: 'bad' }, t('json.invalid', { line: lines.length, column: lines.at(-1).length + 1 }));
}

/** Draws a text, and marks the lines that were removed from the base or added to it. */
function marked(text, base) {
  const old = linesOf(base);
  const hunks = hunksOf(old, linesOf(text));
  const part = (name, lines) => lines.length > 0 && el(name, null, visible(lines.join(''), true));
  return [
    hunks.map(({ from, to, lines }, at) =>
      [part('span', old.slice(hunks[at - 1]?.to, from)), part('del', old.slice(from, to)), part('ins', lines)]),
    part('span', old.slice(hunks.at(-1)?.to)),
  ];
}

const drawSoon = paced(PAUSE, drawEditor);

form.addEventListener('input', () => {
  [edit.isDocument, edit.question, edit.fault] = [byId('new-type').value === 'json', null, ''];
  drawSoon();
});

form.addEventListener('click', ({ target: { id } }) => Object.hasOwn(actions, id) && act(id));

form.addEventListener('keydown', event => {
  const isSave = event.key === 'Enter' && (event.ctrlKey || event.metaKey);
  if (event.isComposing || !(isSave || event.key === 'Escape')) return;
  event.preventDefault();
  act(isSave ? 'save' : 'leave');
});

addEventListener('beforeunload', event => isChanged() && event.preventDefault());
