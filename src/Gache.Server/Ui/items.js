// Draws a page of a collection's items as a table.

import { el } from './dom.js';
import { isTooLarge } from './editor.js';
import { isEditable } from './itemwrites.js';
import { DOCUMENT } from './json.js';
import { bytesAsText, idOf, nameOf, visible } from './keytext.js';
import { neighboursOf } from './reads.js';
import { bytes, duration, number, t } from './text.js';

const CELL = 160; // characters; a button shows the rest
const FIELDS = 12; // of a stream's entry; the line for curl reads all

/** The columns of each type. All but the index are properties of the items. */
const columns = { hash: ['field', 'value'], list: ['index', 'value'], set: ['member'], zset: ['member', 'score'], stream: ['id', 'fields'] };

const COMPARED = 4_096; // characters; a longer item is sent back to detect a shift of its list only if it is a neighbour

/** Returns the text that marks an item's cell, for the editor. The index of a list's item is not enough, because a pop moves it. */
const markOf = (type, item, index) =>
  (type === 'list' ? `${index}-${idOf(item.value).slice(0, CELL)}` : idOf(item.field ?? item.member ?? item.id));

const valueOf = (type, item) => (type === 'zset' ? `${item.score}` : item.value ?? item.member ?? '');

/**
 * Returns the item in a row of the result, and as its base the value that is shown.
 * The item has its type, the mark of its cell, a label, and its name as an id. That of a list has its place instead of a name.
 */
export function targetOf({ type, count, items, place }, row) {
  const indexOf = at => items[at].index ?? place.offset + at;
  const mark = markOf(type, items[row], indexOf(row));
  const base = { value: valueOf(type, items[row]), isDocument: false };
  if (type !== 'list') return { base, item: { type, mark, name: mark, label: shortened(nameOf(mark)) } };
  const near = (items[row].near ?? neighboursOf(items, row, place.offset)).filter(({ value }) => !isTooLarge(value));
  const shown = items.map(({ value }, at) => ({ index: indexOf(at), value }))
    .filter(({ value }, at) => at !== row && (value.base64 ?? value).length <= COMPARED);
  const others = [...new Map([...near, ...shown].map(({ index, value }) => [index, value]))].flat();
  const label = `${indexOf(row)}: ${shortened(nameOf(idOf(base.value)))}`;
  return { base, item: { type, mark, label, place: { index: indexOf(row), count, others } } };
}

const shortened = text => (text.length > CELL ? `${text.slice(0, CELL).toWellFormed()}…` : text);

/** Draws the button to 'add' an item, or to 'edit' or 'remove' the one in a row. */
export const verbButton = (verb, row) => el('button', { type: 'button', 'data-change': verb, 'data-row': row }, t(`verb.${verb}`));

let cut = []; // the whole contents of the drawn cells that were too long

/** Returns the type and the number of items in few words, as a row of a list has them. */
export const summaryOf = ({ type, count }) => `${t(`type.${type}`)} · ${type === DOCUMENT ? bytes(count) : number(count)}`;

/** Returns the content of a cell that was too long, by the number that its button has. */
export const contentOf = at => cut[at];

/** Draws the items of a result, and the buttons that lead to other pages. */
export function itemTable({ type, count, items, next, place, searched }, name, isGone, mayWrite) {
  cut = [];
  if (count === 0) return el('p', null, t('items.none'));
  const turn = (to, isPossible) => el('button', { type: 'button', 'data-page': to, 'aria-disabled': !isPossible && 'true' }, t(`page.${to}`));
  const buttons = row =>
    [isEditable(type) && !isTooLarge(valueOf(type, items[row])) && verbButton('edit', row), verbButton('remove', row)];
  const cell = (column, item, at, index = item.index ?? place.offset + at) =>
    el('td', { class: column, 'data-field': column === columns[type].at(-1) && markOf(type, item, index) }, cellOf(column, item, index));
  const isFiltered = searched !== undefined;
  return [
    // The id differs from page to page, so that another page begins at its top.
    el('div',
      { id: `items-${searched ?? place.offset}`, class: `items ${type}`, tabindex: 0, role: 'group', 'aria-label': t('value-of', { key: name }) },
      el('table', null,
        el('thead', null, el('tr', null, columns[type].map(column => el('th', { scope: 'col', class: column }, t(`item.${column}`))),
          mayWrite && el('th', { scope: 'col' }, el('span', { class: 'unseen' }, t('column.command'))))),
        el('tbody', null, items.map((item, at) =>
          el('tr', null, columns[type].map(column => cell(column, item, at)),
            mayWrite && el('td', { class: 'verbs' }, buttons(at))))))),
    !isGone && (next || place.before || isFiltered) && el('p', { class: 'pages' },
      el('span', null, isFiltered ? t('items.matches', { n: items.length, searched, all: count })
        : t('items.range', { first: place.offset + 1, last: place.offset + items.length })),
      turn('first', place.before), turn('previous', place.before), turn('next', next)),
  ];
}

/** Draws the groups of a stream and their pending entries, which were read so many milliseconds ago. Call it after itemTable. */
export function groupTables({ groups, groupCount, pending, groupFault }, age) {
  if (groupFault) return el('p', { class: 'bad' }, t('groups.fault', { why: groupFault }));
  if (!groups?.length) return null;
  const table = (id, title, heads, rows) => [el('h4', null, title), el('div', { id, class: 'items', tabindex: 0, role: 'group', 'aria-label': title },
    el('table', null,
      el('thead', null, el('tr', null, heads.map(head => el('th', { scope: 'col' }, t(`item.${head}`))))),
      el('tbody', null, rows.map(cells => el('tr', null, cells.map(cell => el('td', null, cell)))))))];
  return [
    table('groups', t(groupCount > groups.length ? 'groups.some' : 'groups', { n: groups.length, all: groupCount }),
      ['group', 'consumers', 'lag', 'pending', 'delivered'], groups.map(one =>
        [textOf(one.name), number(one.consumers), one.lag === null ? t('lag.unknown') : number(one.lag), number(one.pending), one['last-delivered-id']])),
    pending.length > 0 && table('pending', t('pending.oldest'), ['group', 'id', 'consumer', 'idle', 'deliveries'],
      pending.map(([group, id, consumer, idle, times]) => [textOf(group), id, textOf(consumer), duration(Number(idle) + age), number(times)])),
  ];
}

function cellOf(column, item, index) {
  if (column === 'index') return `${index}`;
  if (column === 'score') return `${item.score}`;
  if (column !== 'fields') return textOf(item[column]);
  return [
    item.fields.slice(0, FIELDS).map(({ field, value }) => el('div', null, el('b', null, textOf(field)), ' ', textOf(value))),
    item.fields.length > FIELDS && el('i', null, t('items.more-fields', { n: item.fields.length - FIELDS })),
  ];
}

function textOf(content) {
  if (content === '') return el('i', null, t('items.empty'));
  const isText = typeof content === 'string';
  const all = isText ? content : atob(content.base64);
  const start = all.slice(0, isText ? CELL : CELL / 4);
  const text = el('bdi', null, isText ? visible(start.toWellFormed()) : bytesAsText(Array.from(start, char => char.charCodeAt(0))));
  if (start.length === all.length) return text;
  return [text, ' ', el('button', { type: 'button', 'data-item': cut.push(content) - 1, 'aria-label': t('items.whole'), title: t('items.whole') }, '…')];
}
