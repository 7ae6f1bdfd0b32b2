// The applications of the cluster with their figures. A cluster without any shows nothing here.

import { ask } from './api.js';
import { byId, el, show } from './dom.js';
import { bytes, number, t } from './text.js';

const COLUMNS = ['app', 'memory', 'keys', 'open', 'calls', 'refusals', 'time'];

let last = { at: 0, all: [] };

/** Asks for the figures, and draws them. Rates are those since the question before. */
export async function lookAtApps(mayObserve) {
  const all = mayObserve ? await ask('/apps').then(answer => answer.json()).then(told => told.applications, () => []) : [];
  const before = last;
  last = { at: performance.now(), all };
  show(byId('apps'), all.length > 0 && [el('h2', null, t('apps')), el('table', null,
    el('thead', null, el('tr', null, COLUMNS.map(name => el('th', { scope: 'col' }, t(`apps.${name}`))))),
    el('tbody', null, all.map(app => rowOf(app, before.all.find(({ name }) => name === app.name), (last.at - before.at) / 1000))))]);
}

function rowOf(app, old, seconds) {
  const rate = (field, unit = 1) => (old && app[field] >= old[field] ? number((app[field] - old[field]) / unit / seconds, 0) : '–');
  const memory = app.memoryBytes > 0 ? t('of', { part: bytes(app.usedBytesOfFullestShard), all: bytes(app.memoryBytes) }) : bytes(app.usedBytes);
  const cells = [memory, number(app.keys), number(app.openConnections), rate('calls'), number(app.refusals), `${rate('runMicroseconds', 10_000)} %`];
  return el('tr', null, el('th', { scope: 'row' }, app.name), cells.map(text => el('td', null, text)));
}
