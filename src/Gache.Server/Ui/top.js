// Hot and large keys, slow commands and clients of the whole cluster. The nodes sample only while this view is on the screen.

import { ask, isFinal } from './api.js';
import { appLink, shownApp } from './apps.js';
import { addressOf } from './database.js';
import { byId, el, show } from './dom.js';
import { summaryOf } from './items.js';
import { foldersOf, idOf, nameOf, visible } from './keytext.js';
import { bytes, number, t } from './text.js';

const FEW = 8; // rows of a table
const MANY = 50;

let report = null;
let fault = '';
let rows = FEW;
let isSeen = false;
let isPaused = false;
let isRefused = false;
let asked = 0;

new IntersectionObserver(changes => {
  isSeen = changes.at(-1).isIntersecting;
  lookAtTop();
}).observe(byId('tables'));

/** Asks for the figures, if somebody sees them. */
export async function lookAtTop() {
  if (!isSeen || isPaused || isRefused) return;
  const mine = ++asked;
  const { told, error } = await ask(`/top?limit=${MANY}`).then(answer => answer.json()).then(told => ({ told }), error => ({ error }));
  if (mine !== asked || isPaused) return;
  isRefused = Boolean(error) && isFinal(error);
  [report, fault] = told ? [told, ''] : [report, error.problem?.detail ?? t('not-read')];
  drawTop();
}

/** Drops the figures, because they were for other rights. */
export function forgetTop() {
  [report, fault, isPaused, isRefused] = [null, '', false, false];
  asked++;
  drawTop();
}

/** Holds the figures still, or lets them change again. */
export function pauseTop() {
  isPaused = !isPaused;
  drawTop();
  lookAtTop();
}

/** Changes between few and many rows. */
export function resizeTop() {
  rows = rows === FEW ? MANY : FEW;
  drawTop();
}

const rate = value => number(value, value < 10 ? 1 : 0);
const time = value => (value < 1000 ? t('ms', { value: rate(value) }) : t('seconds', { value: rate(value / 1000) }));
const sum = (list, field) => list.reduce((all, row) => all + row[field], 0);
const note = text => (text ? [' ', el('small', null, el('bdi', null, visible(text)))] : null);

function link(db, id, address) {
  const name = nameOf(id) || t('items.empty');
  return [db > 0 && [el('small', { class: 'db' }, t('database.short', { n: db })), ' '], el('a', { href: address }, el('bdi', null, name))];
}

const keyLink = ({ db, key }, id = idOf(key)) => link(db, id, addressOf(db, foldersOf(id).at(-1) ?? '', id));
const prefixLink = ({ db, prefix }, id = idOf(prefix)) => link(db, id, addressOf(db, id));

function when(iso) {
  const date = new Date(iso);
  return Date.now() - date < 86_400_000 ? date.toLocaleTimeString('en-GB') : date.toLocaleDateString('sv');
}

/** Each table has its columns, the figure that its bars show, and the cells of a row. */
const tables = {
  errors: [['command', 'errors', 'percent'], row => row.perSecond, row => [
    [row.command, ' ', el('span', { class: 'bad' }, row.code), note(row.text)], rate(row.perSecond), `${rate(row.percent)} %`]],
  applications: [['application', 'keys', 'size', 'calls', 'time'], row => row.bytes, row => [
    row.name[0] === '(' ? row.name : appLink(row.name, 'top'), number(row.keys), bytes(row.bytes), rate(row.perSecond), `${rate(row.timePercent)} %`]],
  hotKeys: [['key', 'reads', 'writes'], row => row.readsPerSecond + row.writesPerSecond, row => [keyLink(row), rate(row.readsPerSecond), rate(row.writesPerSecond)]],
  commands: [['command', 'calls', 'mean', 'max'], row => row.meanMs, row => [row.command, rate(row.perSecond), time(row.meanMs), time(row.maxMs)]],
  largeKeys: [['key', 'size'], row => row.bytes, row => [[keyLink(row), note(row.type && summaryOf(row))], bytes(row.bytes)]],
  prefixes: [['prefix', 'keys', 'size'], row => row.bytes, row => [prefixLink(row), number(row.keys), bytes(row.bytes)]],
  clients: [['client', 'open', 'blocked', 'calls', 'time'], row => (row.timePercent ?? 0) * 10_000 + row.perSecond, row => [
    [visible(`${row.host} ${row.name}`.trim()), note([row.user !== 'default' && row.user, t(`protocol.${row.protocol}`), row.library].filter(Boolean).join(' · '))],
    number(row.connections), number(row.blocked), rate(row.perSecond), `${rate(row.timePercent ?? 0)} %`]],
  slowLog: [['command', 'when', 'took'], row => row.ms, row => [[row.command, ' ', el('bdi', null, nameOf(idOf(row.arguments))), note(row.client)], when(row.time), time(row.ms)]],
};

function table([name, [columns, weightOf, cellsOf]]) {
  const list = (report[name] ?? []).slice(0, rows);
  const most = Math.max(...list.map(weightOf)) || 1;
  return el('div', { id: `top-${name}` }, el('h3', null, t(`table.${name}`)), list.length === 0 ? el('p', null, t(`none.${name}`)) : el('table', null,
    el('thead', null, el('tr', null, columns.map(column => el('th', { scope: 'col' }, t(`column.${column}`))))),
    el('tbody', null, list.map(row => {
      const [first, ...figures] = cellsOf(row);
      const label = el('div', null, first);
      const bar = el('svg', { viewBox: '0 0 100 1', preserveAspectRatio: 'none', 'aria-hidden': 'true' }, el('path', { d: `M0 0h${(weightOf(row) / most * 100).toFixed(1)}v1H0z` }));
      return el('tr', null, el('th', { scope: 'row', title: label.textContent }, label, bar), figures.map(text => el('td', null, text)));
    }))));
}

/** Draws the section. */
export function drawTop() {
  byId('tables').className = fault ? 'old' : '';
  const hasApps = !shownApp() && report?.applications?.length > 0; // the other tables and the sum leave their keys out
  const shown = Object.entries(tables).filter(([name]) => hasApps || name !== 'applications');
  show(byId('tables'), report ? shown.map(table) : !fault && el('p', null, t('top.sampling')));
  const total = (name, value) => el('span', null, t(name), ' ', el('b', null, value));
  show(byId('totals'),
    report && el('p', { class: 'facts' },
      total('requests', rate(sum(report.nodes, 'perSecond'))), total('column.errors', rate(report.errorsPerSecond ?? 0)),
      total('top.connections', number(sum(report.nodes, 'connections'))),
      total(hasApps ? 'top.outside' : 'keys', `${number(sum(report.databases, 'keys'))} · ${bytes(sum(report.databases, 'bytes'))}`),
      report.otherBytes > 0 && total('top.other', bytes(report.otherBytes)),
      report.coldBytes > 0 && total('cold', bytes(report.coldBytes)),
      el('span', null, t('top.window', { n: report.nodes.length, seconds: report.seconds })),
      el('span', { class: 'modes' },
        el('button', { type: 'button', 'data-do': 'pause-top', 'aria-pressed': `${isPaused}` }, t('top.pause')),
        el('button', { type: 'button', 'data-do': 'resize-top', 'aria-pressed': `${rows === MANY}` }, t('top.more')))),
    fault !== '' && el('p', { class: 'bad' }, fault),
    report?.missing.length > 0 && el('p', { class: 'bad' }, t('top.missing', { nodes: report.missing.join(', ') })),
    report?.measuredPercent < 100 && el('p', null, t('top.measuring', { percent: report.measuredPercent })),
    report?.allKeys === false && el('p', null, t('top.some-keys')));
}
