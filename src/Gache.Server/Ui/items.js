// Draws a page of a collection's items as a table.

import { el } from './dom.js';
import { whyNotEditable } from './editor.js';
import { DOCUMENT } from './json.js';
import { bytesAsText, idOf, visible } from './keytext.js';
import { bytes, duration, number, t } from './text.js';

const CELL = 160; // characters; a button shows the rest
const FIELDS = 12; // of a stream's entry; the line for curl reads all

/** The columns of each type. All but the index are properties of the items. */
const columns = { hash: ['field', 'value'], list: ['index', 'value'], set: ['member'], zset: ['member', 'score'], stream: ['id', 'fields'] };

/** The commands that buttons prepare in the console, without their key. Those for a new item have placeholders. */
const commands = {
  hash: { edit: item => ['HSET', item.field, item.value] }, // only for a value that the editor cannot show
  list: { add: () => ['RPUSH', 'value'], edit: item => ['LSET', `${item.index}`, item.value], remove: item => ['LREM', '1', item.value] },
  set: { add: () => ['SADD', 'member'], remove: item => ['SREM', item.member] },
  zset: { add: () => ['ZADD', '0', 'member'], edit: item => ['ZADD', `${item.score}`, item.member], remove: item => ['ZREM', item.member] },
  stream: { add: () => ['XADD', '*', 'field', 'value'], remove: item => ['XDEL', item.id] },
};

/** Returns the command to 'add' an item to a key, or to 'edit' or 'remove' the one in a row of the result. */
export const commandOf = (key, { type, items, place }, verb, row) =>
  commands[type][verb](items && { index: place.offset + row, ...items[row] }).toSpliced(1, 0, key);

/** Draws the button that changes a hash's field in place, or else prepares a command. */
export const verbButton = (verb, isInPlace, row) => el('button',
  { type: 'button', [isInPlace ? 'data-change' : 'data-prepare']: verb, 'data-row': row, title: !isInPlace && t('items.prepare') }, t(`verb.${verb}`));

let cut = []; // the whole contents of the drawn cells that were too long

/** Returns the type and the number of items in few words, as a row of a list has them. */
export const summaryOf = ({ type, count }) => `${t(`type.${type}`)} · ${type === DOCUMENT ? bytes(count) : number(count)}`;

/** Returns the content of a cell that was too long, by the number that its button has. */
export const contentOf = at => cut[at];

/** Draws the items of a result, and the buttons that lead to other pages. */
export function itemTable({ type, count, items, next, place, searched }, name, isGone, mayWrite) {
  cut = [];
  if (!items) return el('p', null, t('items.no-url'));
  if (count === 0) return el('p', null, t('items.none'));
  const turn = (to, isPossible) => el('button', { type: 'button', 'data-page': to, 'aria-disabled': !isPossible && 'true' }, t(`page.${to}`));
  const buttons = row => ['edit', 'remove'].filter(verb => type === 'hash' || commands[type][verb]).map(verb =>
    verbButton(verb, type === 'hash' && !(verb === 'edit' && whyNotEditable(items[row].value)), row));
  const cell = (column, item, at) => el('td', { class: column, 'data-field': type === 'hash' && column === 'value' && idOf(item.field) },
    cellOf(column, item, item.index ?? place.offset + at));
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
