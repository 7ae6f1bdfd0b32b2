// Applications: their table, the choice of one, and the figures of the one that the page shows.

import { application, ask, isFinal } from './api.js';
import { byId, el, show } from './dom.js';
import { run } from './redis.js';
import { bytes, number, t } from './text.js';

const COLUMNS = ['app', 'memory', 'keys', 'hits', 'open', 'calls', 'refusals', 'time'];
const LOW = 0.9; // of a quota, as for the alarm quota-low
const FRESH = 4_000; // milliseconds after which the table is read again
const NAMES_FRESH = 30_000; // milliseconds after which the choice gets new names, while the table is hidden

let rights = null;
let last = { at: -Infinity, all: [] };
let before = last;
let usage = null; // what INFO said
let isRefused = false;

/** Returns the name of the application whose keys the page shows, or null. */
export const shownApp = () => application ?? rights?.app ?? null;

const mayChoose = () => Boolean(rights?.admin) && rights.name !== 'anyone';
const addressOfApp = (name, view) => `${location.pathname}${name ? `?app=${encodeURIComponent(name)}` : ''}#${view}`;

/** Draws an application's name, as a link to one of its views if the user may enter it. */
export const appLink = (name, view) => (mayChoose() ? el('a', { href: addressOfApp(name, view) }, name) : name);

/** Drops the figures, because they were for other rights. */
export function forgetApps(who) {
  [rights, usage, isRefused] = [who, null, false];
  before = last = { at: -Infinity, all: [] };
  drawApps();
}

/** Asks for the figures of all applications. Rates are those since the question before. */
export async function lookAtApps() {
  if (!rights.observe || performance.now() - last.at < (byId('cluster').hidden ? NAMES_FRESH : FRESH)) return;
  const mine = rights;
  const told = await ask('/apps').then(answer => answer.json(), () => null);
  if (!told || mine !== rights) return;
  [before, last] = [last, { at: performance.now(), all: told.applications }];
  drawApps();
}

/** Asks for the figures of the shown application. Returns the numbers of its databases that have keys. */
export async function lookAtUsage() {
  const mine = rights;
  if (isRefused) return [];
  const text = await run(0, ['INFO', 'memory', 'stats', 'keyspace']).catch(error => {
    isRefused = mine === rights && isFinal(error);
    usage = null; // old figures would pass for present ones
    drawApps();
    throw error;
  });
  if (mine !== rights) return [];
  const databases = [...text.matchAll(/^db(\d+):keys=(\d+)/gm)];
  usage = Object.fromEntries(text.split('\r\n').map(line => line.split(':')));
  usage.keys = databases.reduce((sum, match) => sum + Number(match[2]), 0);
  drawApps();
  return databases.map(match => Number(match[1]));
}

const hitRate = (hits, misses) => (hits + misses > 0 ? `${number(100 * hits / (hits + misses))} %` : '–');

/** A cache is always nearly full, so only its full quota is marked. */
function memoryOf(used, quota, isCache) {
  if (!quota) return bytes(used);
  const mark = used >= quota ? t('apps.full') : !isCache && used > quota * LOW && t('apps.low');
  return [t('of', { part: bytes(used), all: bytes(quota) }), mark && [' ', el('b', { class: 'bad' }, mark)]];
}

function rowOf(app) {
  const old = before.all.find(({ name }) => name === app.name);
  const seconds = (last.at - before.at) / 1000;
  const rate = (field, unit = 1) => (old && app[field] >= old[field] ? number((app[field] - old[field]) / unit / seconds, 0) : '–');
  const cells = [
    app.memoryBytes > 0 ? memoryOf(app.usedBytesOfFullestShard, app.memoryBytes, app.evict !== 'none') : bytes(app.usedBytes),
    number(app.keys), hitRate(app.hits, app.misses), number(app.openConnections), rate('calls'), number(app.refusals),
    `${rate('runMicroseconds', 10_000)} %`,
  ];
  return el('tr', null,
    el('th', { scope: 'row' }, appLink(app.name, 'keys'), app.suspended && [' ', el('small', null, t('apps.suspended'))]),
    cells.map(text => el('td', null, text)));
}

/** Draws the table, the choice and the figures. */
export function drawApps() {
  const { all } = last;
  show(byId('apps'), all.length > 0 && [el('h2', null, t('apps')), el('table', null,
    el('thead', null, el('tr', null, COLUMNS.map(name => el('th', { scope: 'col' }, t(`apps.${name}`))))),
    el('tbody', null, all.map(rowOf)))]);

  const names = [...new Set([...mayChoose() ? all.map(app => app.name) : [], application].filter(Boolean))];
  const choice = byId('app');
  choice.parentNode.hidden = !rights || names.length === 0;
  show(choice, el('option', { value: '' }, t('apps.none')), names.map(name => el('option', { value: name }, name)));
  if (choice.value !== (application ?? '')) choice.value = application ?? '';

  const fact = (name, value) => el('span', null, t(name), ' ', el('b', null, value));
  byId('usage').hidden = !usage;
  show(byId('usage'), usage && [
    fact('application', shownApp()), fact('apps.keys', number(usage.keys)),
    fact('apps.memory', memoryOf(Number(usage.used_memory), Number(usage.maxmemory), usage.maxmemory_policy !== 'noeviction')),
    fact('apps.hits', hitRate(Number(usage.keyspace_hits), Number(usage.keyspace_misses))),
    fact('apps.evicted', number(Number(usage.evicted_keys))),
  ]);
}

byId('app').addEventListener('change', ({ target }) => {
  const address = addressOfApp(target.value, document.querySelector('[data-view][aria-current]')?.dataset.view ?? 'keys');
  target.value = application ?? ''; // the user may choose to stay, because of an unsaved text
  location.assign(address);
});
