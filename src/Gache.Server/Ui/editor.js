// The editor of strings, documents and the fields of hashes. Its text stays until it is saved or discarded, whatever else the page shows.

import { Refused } from './api.js';
import { database } from './database.js';
import { byId, el, show } from './dom.js';
import { errorIn, indented, isJson, minified } from './json.js';
import { idOfName, nameOf, visible } from './keytext.js';
import { hunksOf, linesOf, mergeLines, mergeMembers, withLineEnds } from './merge.js';
import { paced } from './pace.js';
import { readField, readText } from './reads.js';
import { t } from './text.js';
import { parseTtl, reasonOf, store, ttlText } from './writes.js';

const MOST_CHARACTERS = 1 << 20; // a textarea with more reacts slowly
const PAUSE = 200; // milliseconds between two checks while the user types

const form = byId('editor');
const field = byId('text');

/**
 * The open edit, or null. It has the key's db, id and isDocument, and:
 * - field: the id of the hash's field; undefined if the whole key is edited
 * - base: the stored version that saving replaces; null for a new key or field
 * - original: the text that the field was filled with, with its own line ends
 * - theirs: the stored version, after a conflict
 * - question: 'discard' or 'invalid', while the user must confirm that
 */
let edit = null;
let user = null;
let onEnd = () => {};

/** Sets the function that is called when the user ends an edit. It gets the db and id of a saved key or null, and the field. */
export function afterEdit(listener) {
  onEnd = listener;
}

/** Returns why a value cannot be edited, or an empty text. */
export function whyNotEditable(value) {
  if (typeof value !== 'string' || value.includes('\0')) return t('edit.binary');
  return value.length > MOST_CHARACTERS ? t('edit.large') : '';
}

const textOf = ({ value, isDocument }) => (isDocument ? indented(value) : value);
const isChanged = () => edit !== null && field.value !== (edit.base ? textOf(edit.base).replace(/\r\n?/g, '\n') : '');
const typedValue = () => (edit.isDocument ? minified(field.value) : withLineEnds(field.value, edit.original)).toWellFormed();

/** Opens the editor for a value that was read. Without one it creates the field, or else a key whose name begins with the id. */
export function beginEdit(id, base = null, hashField = undefined) {
  if (isChanged() || edit?.isSaving) {
    edit.fault = t('edit.unsaved');
  } else {
    const isDocument = Boolean(base?.isDocument);
    edit = { db: database(), id, field: hashField, isDocument, base, wasJson: base !== null && isJson(base.value) };
    [byId('new-name').value, byId('new-type').value] = [nameOf(hashField ?? id), isDocument ? 'json' : 'string'];
    byId('new-ttl').value = base?.expiresInMs === undefined ? '' : ttlText(base.expiresInMs); // in case the key must be created again
    fill(base ? textOf(base) : '');
  }
  drawEditor();
  (edit.base ? field : byId('new-name')).focus();
}

function fill(text) {
  [edit.original, field.value] = [text, text];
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
  onEnd(saved, ended.field);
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
    if (edit.isDocument) edit.fault = t('edit.not-json');
    else edit.question = 'invalid';
    return;
  }
  const mine = edit;
  mine.isSaving = true;
  drawEditor();
  try {
    if (await write(mine, typedValue()) && edit === mine) end(mine);
  } catch (error) {
    mine.fault = reasonOf(error);
  }
  mine.isSaving = false;
  if (edit?.theirs && !edit.fault) {
    drawEditor();
    byId('theirs').querySelector('del, ins')?.scrollIntoView({ block: 'nearest' });
    byId('merge').focus();
  }
}

/** Returns true if the key has the value now. Otherwise it notes the conflict in the edit. */
async function write(mine, value) {
  const isField = mine.field !== undefined;
  const name = idOfName(byId('new-name').value.trim());
  if (!mine.base && !name) throw new Refused(400, { detail: t(isField ? 'field.no-name' : 'edit.no-name') });
  if (!mine.base) mine[isField ? 'field' : 'id'] = name;
  const ttl = mine.base ? null : parseTtl(byId('new-ttl').value);
  if (await store(mine, value, ttl)) return true;
  if (!mine.base) throw new Refused(412, { detail: t(isField ? 'field.exists' : 'edit.exists') });
  const stored = isField ? await readField(mine.db, mine.id, mine.field)
    : await readText(mine.db, mine.id).catch(error => (error.code === 'key-not-found' ? null : Promise.reject(error)));
  if (!stored || stored.isDocument !== mine.isDocument || whyNotEditable(stored.value)) {
    const why = isField ? t(stored ? 'field.replaced' : 'field.gone') : t(stored ? 'edit.replaced' : 'edit.gone');
    [mine.base, mine.theirs, mine.fault] = [null, null, why];
    return false;
  }
  mine.theirs = stored;
  return stored.value === value; // as after an earlier try whose answer was lost
}

function merge() {
  const { base, theirs, isDocument } = edit;
  if (isDocument && showError()) return;
  const value = (isDocument ? mergeMembers : mergeLines)(base.value, typedValue(), theirs.value);
  if (value === null) {
    edit.fault = t('conflict.overlap');
  } else {
    [edit.base, edit.theirs, edit.note] = [theirs, null, t('conflict.merged')];
    fill(textOf({ value, isDocument }));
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

/** Puts the editor into the cell of its field. While that cell is not drawn, and for a whole key, it stands above the value. */
export function placeEditor(focused = document.activeElement) {
  const isOpen = edit?.base && edit.field !== undefined && byId('value').dataset.open === `${edit.db}:${edit.id}`;
  const cell = isOpen && byId('value').querySelector(`[data-field="${edit.field}"]`);
  if (form.parentNode === (cell || byId('value').parentNode)) return;
  if (cell) cell.append(form);
  else byId('value').before(form);
  if (form.contains(focused)) focused.focus({ preventScroll: true });
}

/** Draws all but the user's own text. */
export function drawEditor() {
  const isField = edit?.field !== undefined;
  placeEditor();
  form.hidden = !edit;
  form.classList.toggle('of-field', isField);
  byId('value').hidden = Boolean(edit && !edit.isAside && !isField);
  byId('theirs').hidden = !edit?.theirs;
  show(byId('theirs').lastElementChild, edit?.theirs && marked(textOf(edit.theirs), textOf(edit.base)));
  if (!edit) return;
  const { db, id, base, theirs, question, fault, note } = edit;
  const isChecked = edit.isDocument || edit.wasJson || /^\s*(\{\s*"|\[\s*[{"])/.test(field.value);
  field.readOnly = Boolean(edit.isSaving);
  byId('new').hidden = base !== null;
  show(byId('new-name').labels[0], t(isField ? 'item.field' : 'column.key'));
  const title = isField ? `${nameOf(id)} › ${base ? nameOf(edit.field) : t('field.new')}` : base && nameOf(id);
  show(byId('editor-title'), title === null ? t('edit.new') : el('span', { class: 'name' }, title),
    (db > 0 || database() > 0) && el('small', null, t('database.number', { n: db })));
  show(field.labels[0], t(theirs ? 'conflict.mine' : 'item.value'));
  show(byId('check'), isChecked && verdictOn(field.value));
  show(byId('notice'), theirs && el('p', null, t('conflict')), Boolean(note) && el('p', null, note),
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
