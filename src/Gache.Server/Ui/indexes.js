// The view for search: the indexes with their schemas, a query, and its results. It sends only reads, with the query as one argument.

import { addressOf, inDatabase } from './database.js';
import { byId, el, show } from './dom.js';
import { isJson, scalarsOf } from './json.js';
import { foldersOf, idOf, idOfAddress, idOfName, jsonOf, nameOf, visible } from './keytext.js';
import { isTransient, pairsOf, pipeline } from './redis.js';
import { bytes, number, t } from './text.js';

const ROWS = 25; // on a page
const COLUMNS = 12; // fields of the schema that the results show
const CELL = 120; // characters; the key's link shows the rest
const OTHERS = 10; // indexes beside the chosen one that one look reads, because each read goes to all shards
const REST = 4; // a search is repeated only after this multiple of the time that it took
const EXAMPLE = 'FT.CREATE products ON HASH PREFIX 1 product: SCHEMA title TEXT color TAG price NUMERIC'.split(' ');

let names = null; // the ids of the indexes
let listFault = '';
let infos = new Map(); // by id: what FT.INFO said, or its error, and readAt
let chosen = null;
let query = '';
let order = null; // the field and the direction
let hits = null; // a page: command, fields, offset, total, rows, milliseconds and dueAt; or error
let asked = 0;
let mayCreate = false;

const objectOf = list => Object.fromEntries(pairsOf(list));
const textOf = content => nameOf(idOf(content));
const faultOf = error => ({ error: error.problem?.detail ?? t('not-read'), isTransient: true });

/** The node logs each refusal, so such a read is repeated only when the user opens the view again. */
const isFinal = error => /^(NOPERM|ERR) /.test(error ?? '');

const schemaOf = ({ type, fields }) => JSON.stringify([type, fields.map(({ path, name, kind }) => [path, name, kind])]);

/** Returns the address of the view, with the chosen index and its query. */
export const searchAddress = (id = chosen) =>
  `#search${inDatabase('&')}${id === null ? '' : `&index=${id}`}${id === chosen && query ? `&query=${idOf(query)}` : ''}`;

/** Returns the command of the shown results, or else an example that creates an index. */
export const searchCommand = () => hits?.command ?? EXAMPLE;

/** Drops all answers, because they were for other rights. */
export function forgetIndexes(rights) {
  mayCreate = rights.write.length > 0;
  [names, listFault, infos, chosen, hits] = [null, '', new Map(), null, null];
  asked++;
}

/** Shows the index and the query that the address names. Results that fit them stay. */
export async function enterSearch() {
  if (byId('search').hidden) return;
  const [, index] = /&index=([^&]*)/.exec(location.hash) ?? [];
  const named = index === undefined ? chosen : idOfAddress(index);
  const typed = new URLSearchParams(location.hash).get('query') ?? '';
  if (named !== chosen || typed !== query) [chosen, query, order, hits, byId('query').value] = [named, typed, null, null, typed];
  listFault = '';
  infos.delete(chosen);
  drawIndexes();
  await lookAtIndexes();
}

/** Reads the list, the chosen index, and the others whose figures are the oldest. */
export async function lookAtIndexes() {
  if (byId('search').hidden) return;
  const mine = infos;
  if (!isFinal(listFault)) {
    const [reply] = await pipeline(0, [['FT._LIST']]).catch(error => [faultOf(error)]);
    listFault = reply.error ?? '';
    if (!listFault) names = reply.map(idOf).sort();
  }
  chosen ??= names?.[0] ?? null;
  const ageOf = id => (id === chosen ? -1 : mine.get(id)?.readAt ?? 0);
  const due = [...new Set([chosen, ...names ?? []])].filter(id => id !== null && !isFinal(mine.get(id)?.error))
    .sort((a, b) => ageOf(a) - ageOf(b)).slice(0, 1 + OTHERS);
  const commands = due.map(id => ['FT.INFO', jsonOf(id)]);
  const replies = due.length > 0 ? await pipeline(0, commands).catch(error => due.map(() => faultOf(error))) : [];
  due.forEach((id, at) => mine.set(id, { ...(replies[at].error ? replies[at] : infoOf(replies[at])), readAt: performance.now() }));
  if (mine === infos) followIndex();
  drawIndexes();
}

/** Searches again, so that the results follow the documents. A search that was refused waits for another schema. */
function followIndex() {
  const info = infos.get(chosen);
  if (!info || info.isTransient || isTransient(info.error)) return;
  if (!info.fields) [hits, order] = [null, null];
  else if (!hits || hits.schema !== schemaOf(info)) find(0);
  else if (!hits.isRunning && performance.now() > hits.dueAt) find(hits.offset, true);
}

function infoOf(reply) {
  const info = objectOf(reply);
  const failuresOf = holder => {
    const errors = objectOf(holder['Index Errors']);
    return { count: Number(errors['indexing failures']), why: errors['last indexing error'], key: errors['last indexing error key'] };
  };
  const { key_type: type, prefixes } = objectOf(info.index_definition);
  return {
    type, prefixes, failures: failuresOf(info), documents: Number(info.num_docs), size: info.total_index_memory_sz_mb * 2 ** 20,
    percent: info.indexing ? Math.floor(info.percent_indexed * 100) : null,
    fields: info.attributes.map(([, path, , name, , kind, ...options], at) =>
      ({ path, name, kind, options, failures: failuresOf(objectOf(info['field statistics'][at])).count })),
  };
}

/** Joins the matches of a JSONPath, which come as a JSON array. */
const matchesOf = value => (typeof value === 'string' && value[0] === '[' && isJson(value) ? scalarsOf(value).join(', ') : value);

/** Reads a page of results. A repeated search shows nothing until it has its reply. */
async function find(offset, isRepeated = false) {
  const mine = ++asked;
  const info = infos.get(chosen);
  const fields = info.fields.filter(field => field.kind !== 'VECTOR').slice(0, COLUMNS);
  if (!fields.some(field => idOf(field.name) === order?.field)) order = null;
  const isOnJson = info.type === 'JSON'; // dialect 2 would return only the first match of a JSONPath
  // By its name, a sortable field returns a single value without the array, and the text [1,2] would look like two matches.
  const returned = fields.flatMap(({ path, name }) => (isOnJson ? [path, 'AS', name] : [name]));
  const command = [
    'FT.SEARCH', jsonOf(chosen), query || '*', 'RETURN', `${returned.length}`, ...returned,
    ...(order ? ['SORTBY', jsonOf(order.field), order.direction] : []), 'LIMIT', `${offset}`, `${ROWS}`, 'DIALECT', isOnJson ? '3' : '2'];
  const page = hits = { ...hits, command, schema: schemaOf(info), isRunning: true, isAwaited: !isRepeated };
  drawIndexes();
  const began = performance.now();
  const [reply] = await pipeline(0, [command]).catch(error => [faultOf(error)]);
  if (mine !== asked || hits !== page) return;
  const [total, ...found] = reply.error ? [] : reply;
  const rows = (fields.length > 0 ? pairsOf(found) : found.map(key => [key])).map(([key, list]) =>
    ({ key, values: new Map(pairsOf(list ?? []).map(([name, value]) => [idOf(name), isOnJson ? matchesOf(value) : value])) }));
  if (offset > 0 && total <= offset) return find(0, isRepeated);
  const took = performance.now() - began;
  const isRefused = reply.error && !reply.isTransient && !isTransient(reply.error);
  hits = {
    command, fields, offset, rows, total: Number(total), error: reply.error, schema: page.schema,
    milliseconds: isRepeated ? page.milliseconds : took, // a screen reader would read each new time aloud
    dueAt: isRefused ? Infinity : performance.now() + REST * took,
  };
  drawIndexes();
}

function keyLink(key, id = idOf(key)) {
  return el('a', { href: addressOf(0, foldersOf(id).at(-1) ?? '', id) }, el('bdi', null, nameOf(id) || t('items.empty')));
}

const table = (id, label, heads, rows) => el('div', { id, class: 'items', tabindex: 0, role: 'group', 'aria-label': label },
  el('table', null, el('thead', null, el('tr', null, heads)), el('tbody', null, rows.map(cells =>
    el('tr', null, cells.map(cell => el('td', null, cell)))))));
const headsOf = columns => columns.map(column => el('th', { scope: 'col' }, t(`index.${column}`)));
const failuresText = count => el('span', { class: count > 0 && 'bad' }, number(count));

function indexRow(id) {
  const { error, documents, size, percent, failures } = infos.get(id) ?? {};
  const link = el('a', { href: searchAddress(id), 'aria-current': id === chosen && 'true' }, el('bdi', null, nameOf(id) || t('items.empty')));
  if (!failures) return [link, '–', '–', '–', error ? el('span', { class: 'bad', title: error }, t('index.unreadable')) : '…'];
  const building = percent !== null && t('index.building', { n: percent });
  return [link, number(documents), bytes(size), failuresText(failures.count),
    building ? [building, el('progress', { max: 100, value: percent, 'aria-label': building })] : t('index.ready')];
}

function schema({ type, prefixes, fields, failures }) {
  const starts = prefixes.map(prefix => `${textOf(prefix)}*`).join(', ');
  return [
    el('h3', null, t('index.schema', { name: nameOf(chosen) })),
    el('p', { class: 'facts' }, t(type === 'JSON' ? 'index.of-documents' : 'index.of-hashes', { prefixes: starts || '*' })),
    table('fields', t('index.schema', { name: nameOf(chosen) }), headsOf(['field', 'type', 'options', 'failures']), fields.map(field => [
      [textOf(field.name), textOf(field.path) !== textOf(field.name) && el('div', null, el('i', null, textOf(field.path)))],
      field.kind, field.options.map(option => (typeof option === 'bigint' ? option : textOf(option))).join(' '), failuresText(field.failures)])),
    failures.count > 0 && el('p', { class: 'failure' }, t('index.failed'), ' ', keyLink(failures.key), ' ',
      el('span', { class: 'bad', lang: 'en' }, visible(failures.why.replaceAll('`', '"')))),
  ];
}

function cellOf(value = '') {
  const text = typeof value === 'string' ? value : t('index.binary');
  return el('bdi', null, visible(text.slice(0, CELL).toWellFormed()), text.length > CELL && '…');
}

function results({ fields, offset, rows, total }) {
  const head = ({ name }, id = idOf(name)) =>
    el('th', { scope: 'col', 'aria-sort': order?.field === id && (order.direction === 'ASC' ? 'ascending' : 'descending') },
      el('button', { type: 'button', 'data-sort': id, title: t('index.sort') }, nameOf(id)));
  const turn = (text, to) => el('button', { type: 'button', 'data-offset': to, 'aria-disabled': !(to >= 0 && to < total) && 'true' }, text);
  return [
    table(`hits-${offset}`, t('index.results'), [el('th', { scope: 'col' }, t('column.key')), fields.map(field => head(field))],
      rows.map(({ key, values }) => [keyLink(key), ...fields.map(field => cellOf(values.get(idOf(field.name))))])),
    (offset > 0 || total > ROWS) && el('p', { id: 'hit-pages', class: 'pages' },
      el('span', null, rows.length > 0 && t('items.range', { first: offset + 1, last: offset + rows.length })),
      turn(t('page.previous'), offset - ROWS), turn(t('page.next'), offset + ROWS)),
  ];
}

/** Draws the view. */
export function drawIndexes() {
  const info = infos.get(chosen);
  const prepare = text => el('button', { type: 'button', 'data-do': 'prepare-search', title: t('items.prepare') }, text);
  byId('unlisted').hidden = !listFault.startsWith('NOPERM');
  byId('query-form').hidden = chosen === null;
  show(byId('indexes'),
    el('p', { class: 'bad', hidden: !listFault }, listFault),
    !names ? !listFault && el('p', null, t('reading'))
      : names.length === 0 ? el('div', { class: 'empty' }, el('p', null, t('index.none')),
        mayCreate && el('p', null, prepare(t('index.create'))))
        : table('index-list', t('index.all'), headsOf(['name', 'documents', 'size', 'failures', 'state']), names.map(indexRow)));
  if (info || chosen === null) show(byId('schema'), info?.fields ? schema(info) : info && el('p', { class: 'bad' }, visible(info.error)));
  show(byId('found'), hits && [
    hits.isAwaited ? t('index.searching') : hits.error ? el('span', { class: 'bad' }, visible(hits.error))
      : t('index.found', { n: hits.total, milliseconds: hits.milliseconds })]);
  show(byId('to-console'), hits && prepare(t('index.console')));
  show(byId('hits'), hits?.total > 0 && results(hits));
}

byId('query-form').addEventListener('submit', event => {
  event.preventDefault();
  query = byId('query').value.trim().toWellFormed();
  if (searchAddress() !== location.hash) history.pushState(null, '', searchAddress());
  if (infos.get(chosen)?.fields) find(0);
  else hits = null; // the next look searches when it has the schema
});

byId('unlisted').addEventListener('submit', event => {
  event.preventDefault();
  location.hash = searchAddress(idOfName(byId('index-name').value.trim()));
});

byId('hits').addEventListener('click', ({ target }) => {
  const { sort, offset } = target.dataset;
  if (target.ariaDisabled || (sort ?? offset) === undefined || !infos.get(chosen)?.fields) return;
  if (sort !== undefined) {
    order = order?.field !== sort ? { field: sort, direction: 'ASC' } : order.direction === 'ASC' ? { ...order, direction: 'DESC' } : null;
  }
  find(Number(offset ?? 0));
});
