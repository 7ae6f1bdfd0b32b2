// Starts the page, asks the node again and again, and acts on clicks and keys.

import { ask, askRights, send, token } from './api.js';
import { redrawChanges, resume, watch, watchFrom } from './changes.js';
import { drawCharts, sample } from './charts.js';
import { drawApps, forgetApps, lookAtApps, lookAtUsage, shownApp } from './apps.js';
import { drawCluster } from './cluster.js';
import { adviceList, commandsFor } from './commands.js';
import { drawConsole, enterConsole, prepare } from './console.js';
import { copyOf } from './copy.js';
import { addressOf, chooseDatabase, database, databasesIn, drawDatabases, noteDatabases } from './database.js';
import { byId, el, show } from './dom.js';
import { afterEdit, beginEdit, drawEditor, enterEditor, leaveEditor } from './editor.js';
import { judge } from './health.js';
import { drawIndexes, enterSearch, forgetIndexes, lookAtIndexes, searchAddress, searchCommand } from './indexes.js';
import { foldersOf, idOfAddress } from './keytext.js';
import { follow, list, mark, mayList, readOn, redrawList, showMore, stop, tickList } from './list.js';
import { parseSearch, searchText, TYPES } from './search.js';
import { changeLanguage, languageNow, t } from './text.js';
import { drawTop, forgetTop, lookAtTop, pauseTop, resizeTop } from './top.js';
import {
  askChange, changeItem, checkValue, chooseMode, chooseOrder, editValue, followValue, openItem, openKey, openValue, readValue,
  refreshValue, showWhole, tick, turnPage,
} from './value.js';
import { consoleAddress, drawViews } from './views.js';

const LOOK = 800; // milliseconds between two questions about health
const MOVES = 2_000;
const ALARMS = 2_000;
const OPEN_KEY = 2_000; // between two reads of its revision and TTL
const NEXT_NODE = 1_000; // so that large clusters cost no more
const PATIENCE = 4_000; // a node that takes longer counts as silent; one that has ended refuses at once

const place = location.host;
const state = { rights: null, isSilent: false, isReady: false, lines: null, shards: null, moves: null, alarms: null, refusal: '', self: place, selves: new Map(), lags: new Map(), heardAt: null };
let prefix = '';
const search = { pattern: '', type: '' }; // the pattern is for the part of a key after the prefix
let turn = 0; // which of the other nodes is asked next
let isLeadersTurn = false;
let isFirstRound = true;
let toldBefore = ''; // what the last look heard of the user's rights

/** Repeats a question. The next one waits until this one was answered. */
function repeat(milliseconds, question) {
  const next = async () => {
    if (state.rights && !document.hidden) await question().catch(() => {});
    setTimeout(next, typeof milliseconds === 'function' ? milliseconds() : milliseconds);
  };
  next();
}

async function look() {
  try {
    const signal = AbortSignal.timeout(PATIENCE);
    const [ready, cluster, me] = await Promise.all([
      send('/readyz?scope=cluster', { signal }),
      state.rights.observe ? send('/cluster', { signal }) : null,
      state.rights.isOpen ? null : send('/access/me', { signal }),
    ]);
    const isRefused = [cluster, me].some(answer => answer?.status === 401 || answer?.status === 403);
    const told = me?.ok ? await me.text() : state.rights.told;
    const isChanged = told !== state.rights.told && told === toldBefore; // twice: behind a balancer, one node may have an older copy for a moment
    toldBefore = told;
    if (isRefused || isChanged) { // the token has ended, or its rights have changed
      await logIn(); // the next turn looks again: nodes with different copies of the rights would make this an endless loop
      return;
    }
    state.lines = (await ready.text()).trim().split('\n');
    state.isReady = ready.ok;
    state.shards = cluster?.ok ? await cluster.json() : null;
    const members = (state.shards ?? []).flatMap(shard => shard.members);
    state.self = members.find(member => member.version)?.apiAddr ?? place; // a node reports only its own version
    for (const member of members) {
      Object.assign(member, { ...state.selves.get(member.apiAddr), ...member });
      member.lag ??= state.lags.get(member.apiAddr) ?? null;
    }
    state.heardAt = new Date();
    state.isSilent = false;
  } catch {
    state.isSilent = true;
    const self = state.shards?.flatMap(shard => shard.members).find(member => member.apiAddr === state.self);
    if (self) self.reachable = false;
  }
  draw();
}

/** Returns the leader of this node's shard; undefined while there is none. */
const ownLeader = () => state.shards?.find(shard => shard.members.some(member => member.apiAddr === state.self))?.leader;

/** Asks this node for the answer of the next other node, because each knows its own version, disk and limits best. */
async function lookAtNode() {
  const nodes = (state.shards ?? []).flatMap(shard => shard.members).filter(member => member.apiAddr !== state.self && member.reachable !== false).map(member => member.apiAddr);
  if (nodes.length === 0) return;
  // Only its leader tells a follower who is behind, so that one is asked every other time.
  isLeadersTurn = !isLeadersTurn && nodes.includes(ownLeader());
  const node = isLeadersTurn ? ownLeader() : nodes[turn++ % nodes.length];
  isFirstRound &&= turn < nodes.length;
  const shards = await (await ask(`/cluster?node=${encodeURIComponent(node)}`, {}, 3_000)).json();
  const members = shards.find(shard => shard.members.some(member => member.apiAddr === node))?.members ?? [];
  const self = members.find(member => member.apiAddr === node);
  if (!self) return;
  const { keys, storeBytes, maxStoreBytes, coldBytes, freeDiskBytes, earliestMoment, version, late } = self;
  state.selves.set(node, { keys, storeBytes, maxStoreBytes, coldBytes, freeDiskBytes, earliestMoment, version, late });
  if (self.role === 'leader') for (const { apiAddr, lag } of members) state.lags.set(apiAddr, lag);
}

async function lookAtMoves() {
  if (!state.rights.observe) return;
  state.moves = await (await ask('/cluster/moves')).json();
}

/** Asks for the alarms of all nodes, and the verdict. Without an answer the page shows those in this node's /readyz. */
async function lookAtAlarms() {
  state.alarms = state.rights.observe ? await ask('/cluster/alarms').then(answer => answer.json()).catch(() => null) : null;
  draw();
}

/** Samples this node for the charts, and learns which databases have keys. An application has its own. */
async function lookAtFigures() {
  const metrics = state.rights.observe ? await sample(ownLeader()) : '';
  if (noteDatabases(shownApp() ? await lookAtUsage() : databasesIn(metrics))) redrawList();
}

/** Finds out what the user may do, and shows that. */
async function logIn() {
  const asked = token.value;
  try {
    const rights = await askRights();
    if (token.value !== asked) return; // somebody else logged in meanwhile, or found out that the token is wrong
    state.rights = rights;
    if (rights.token) state.refusal = '';
  } catch (error) {
    if (token.value !== asked) return;
    if (error.status === 401 && token.value) {
      token.value = null;
      state.refusal = t('token.unknown');
      await logIn();
      return;
    }
    // Only a refusal says that a login is needed. After a timeout, or an error of a proxy, the page asks again.
    const isRefused = error.status === 401 || error.status === 403;
    state.isSilent = !isRefused && !error.problem;
    if (isRefused) state.refusal = error.message;
    else setTimeout(logIn, 1_000);
    drawToken();
    draw();
    return;
  }
  enterConsole(state.rights.name ?? '');
  enterEditor(state.rights.name ?? '');
  byId('create').hidden = state.rights.write.length === 0;
  byId('metrics').hidden = !state.rights.observe || !isStranger() && !state.rights.isOpen; // a link carries no token
  forgetApps(state.rights);
  noteDatabases([]);
  forgetTop();
  forgetIndexes(state.rights);
  drawToken();
  restore(true);
}

/** Logs in, and shows the cluster at once. */
async function enter() {
  await logIn();
  if (state.rights) await look();
}

const isStranger = () => !state.rights || state.rights.name === 'anyone';

function drawToken() {
  const isAsked = state.rights ? isStranger() : state.refusal !== '';
  const hasNothing = !state.rights?.observe && !state.rights?.read.length;
  byId('token').hidden = !isAsked;
  show(byId('token'), isAsked && el('form', { id: 'login-form' },
    el('h2', null, t(hasNothing ? 'token.needed' : 'token.more')),
    el('label', { for: 'user' }, t('token.user')),
    el('input', { id: 'user', autocomplete: 'off', autocapitalize: 'none' }),
    el('label', { for: 'secret' }, t('token.secret')),
    el('input', { id: 'secret', type: 'password', autocomplete: 'off', required: true }),
    el('button', { class: 'primary' }, t('token.use')),
    el('p', { class: state.refusal && 'bad' }, state.refusal || t('token.where'))));
  show(byId('login'), state.rights?.token && [el('span', null, state.rights.name), el('button', { type: 'button', 'data-do': 'log-out' }, t('log-out'))]);
}

/** Shows the keys with a prefix, and follows their changes. */
function go(start, pattern = '') {
  [prefix, search.pattern] = [start, pattern];
  const typed = parseSearch(byId('prefix').value); // do not change the text that a person types
  if (typed.prefix !== start || typed.pattern !== pattern) byId('prefix').value = searchText(start, pattern);
  byId('type').value = search.type;
  watch(mayList(prefix, state.rights) ? prefix : null, changed, () => {
    list(prefix, search, state.rights);
    refreshValue();
  });
  list(prefix, search, state.rights, from => {
    watchFrom(from);
    refreshValue(); // it may have changed after it was read and before this place
  });
}

const keysAddress = () => addressOf(database(), prefix, openKey(), search);
const showView = () => drawViews(state.rights, { keys: keysAddress(), search: searchAddress() });

/** Writes what is shown into the address, so that a reload and the browser's buttons work. */
function remember(address = keysAddress()) {
  if (address !== location.hash) history.pushState(null, '', address);
  showView();
}

/** Shows what the address names. Behind another view the keys stay as they are, unless the database or the rights have changed. */
function restore(hasNewRights = false) {
  const db = Number(/&db=(\d+)/.exec(location.hash)?.[1] ?? 0);
  const behind = db === database() && location.hash ? keysAddress() : addressOf(db, '');
  const address = location.hash.startsWith('#prefix=') ? location.hash : behind;
  const parts = new URLSearchParams(address.slice(1));
  const [start, named] = ['prefix', 'key'].map(name => new RegExp(`[#&]${name}=([^&]*)`).exec(address)).map(one => one && idOfAddress(one[1]));
  const wanted = { pattern: parts.get('match') ?? '', type: TYPES.find(type => type === parts.get('type')) ?? '' };
  if (hasNewRights || addressOf(db, start, named, wanted) !== keysAddress()) {
    search.type = wanted.type;
    chooseDatabase(db);
    const key = state.rights.read.length > 0 ? named : null;
    leaveEditor();
    openValue(key, state.rights);
    go(start, wanted.pattern);
    mark(key);
  }
  showView();
  drawConsole();
  enterSearch();
}

afterEdit((saved, item) => {
  if (saved?.db === database() && !byId('keys').hidden) {
    if (!saved.id.startsWith(prefix)) go(foldersOf(saved.id).at(-1) ?? '');
    if (item && saved.id === openKey()) readValue(); // the page and the filter stay
    else openOne(saved.id);
  }
  (document.querySelector(`[data-field="${item?.mark}"] + td button`) ?? byId(openKey() === null ? 'create' : 'value')).focus();
  show(byId('said'), saved && t('saved'));
  setTimeout(() => show(byId('said')), 1_500);
});

function changed(events) {
  follow(events);
  if (events.some(event => event.id === openKey())) followValue();
}

async function openOne(id) {
  leaveEditor();
  const reading = openValue(id, state.rights);
  mark(id);
  remember();
  await reading;
  if (id !== null && id === openKey()) byId('value').scrollIntoView({ block: 'nearest' }); // it may be below the list, or reach beyond the screen
}

function draw() {
  const login = state.rights?.name && !(state.rights.token === 'requirepass' && location.protocol === 'http:') ? ' --as cluster.key' : ''; // tools find a password in GACHE_PASSWORD
  const at = state.isSilent ? state.shards?.flatMap(shard => shard.members).find(member => member.reachable)?.apiAddr : place; // commands need a node that answers
  const verdict = judge({ ...state, at, login });
  const { level, text, advice, told } = verdict;
  byId('health').className = level;
  if (byId('sentence').textContent !== text) byId('sentence').textContent = text;
  document.title = `${level === 'good' ? '' : '⚠ '}gache ${shownApp() ? `${shownApp()} ` : ''}${place}`;
  show(byId('advice'), advice.length > 0 && adviceList(advice), told.length > 0 && el('div', { class: 'told' }, el('p', null, t('told')), el('ul', { lang: 'en' }, told.map(line => el('li', null, line)))));
  if (!state.shards) return;
  drawCluster({ shards: state.shards, moves: state.moves, place: state.self, oldSince: state.isSilent && state.heardAt });
  show(byId('next'), at !== undefined && adviceList(commandsFor({ shards: state.shards, moves: state.moves, at, login })));
}

function drawWords() {
  document.documentElement.lang = languageNow() === 'zh' ? 'zh-CN' : 'en';
  for (const one of document.querySelectorAll('[data-text]')) one.textContent = t(one.dataset.text);
  for (const one of document.querySelectorAll('[data-label]:not(td)')) one.setAttribute('aria-label', t(`label.${one.dataset.label}`));
  byId('language').textContent = languageNow() === 'zh' ? 'English' : '中文';
  byId('language').lang = languageNow() === 'zh' ? 'en' : 'zh-CN';
  byId('place').textContent = place;
  draw();
  drawToken();
  drawCharts();
  drawDatabases();
  show(byId('type'), ['', ...TYPES].map(value => el('option', { value }, t(`type.${value || 'any'}`))));
  drawConsole();
  drawEditor();
  drawApps();
  drawTop();
  drawIndexes();
  redrawChanges();
}

const actions = {
  create: () => beginEdit(foldersOf(prefix).at(-1) ?? ''),
  edit: editValue,
  ttl: () => askChange('ttl'),
  delete: () => askChange('delete'),
  keep: () => askChange(null),
  'read-on': readOn,
  stop,
  'show-more': showMore,
  whole: showWhole,
  resume,
  newest: () => chooseOrder(true),
  oldest: () => chooseOrder(false),
  'prepare-search': () => {
    location.hash = consoleAddress(0); // indexes are in database 0
    setTimeout(prepare, 0, searchCommand()); // after the browser has followed the address
  },
  'pause-top': pauseTop,
  'resize-top': resizeTop,
  close: () => {
    const closed = openKey();
    openOne(null);
    (document.querySelector(`.rows [data-key="${closed}"]`) ?? byId('prefix')).focus({ preventScroll: true });
  },
  'close-item': () => openItem(null),
  'log-out': () => {
    token.value = null;
    enterConsole(null);
    enterEditor(null);
    location.reload();
  },
};

let opener = null; // the button that has opened the key, until it loses the focus

document.addEventListener('click', event => {
  const target = event.target.closest('button, a');
  if (!target) return;
  const { copy, key, mode, page, item, view, row, change, prefix: start, do: action } = target.dataset;
  opener = key === undefined ? null : target;
  if (copy !== undefined) copyOf(target);
  else if (key !== undefined) openOne(key);
  else if (!view && target.hash?.includes('&key=')) setTimeout(() => byId('value').focus()); // the link's view is hidden then
  else if (change) changeItem(change, Number(row));
  else if (view === 'console') setTimeout(() => byId('line').focus()); // after the browser has followed the link
  else if (mode) chooseMode(mode);
  else if (page) turnPage(page);
  else if (item) openItem(Number(item));
  else if (action) actions[action]();
  else if (start !== undefined) {
    event.preventDefault();
    go(start);
    remember();
    byId('path').lastElementChild.focus({ preventScroll: true }); // the row that had the focus is gone
  }
});

addEventListener('popstate', () => state.rights && restore());

// In a list of rows, the arrows go from row to row.
document.addEventListener('keydown', event => {
  const row = event.target.closest('.rows li');
  const next = row && { ArrowDown: row.nextElementSibling, ArrowUp: row.previousElementSibling }[event.key];
  if (!next) return;
  event.preventDefault();
  next.firstElementChild.focus();
});

// The focus stays on a key that was opened, so that the arrows still work. Tab skips the other rows, and Shift+Tab returns.
document.addEventListener('keydown', event => {
  if (event.key !== 'Tab') return;
  const next = event.shiftKey ? event.target.id === 'value' && document.querySelector('.rows .open .key')
    : event.target === opener && byId('value');
  if (!next) return;
  event.preventDefault();
  next.focus();
});

document.addEventListener('focusout', () => { opener = null; });

function find() {
  const typed = parseSearch(byId('prefix').value);
  search.type = byId('type').value;
  go(typed.prefix, typed.pattern);
  remember(byId('keys').hidden ? location.hash : keysAddress()); // the user may have left while the typing paused
}

let typing = 0;
byId('prefix').addEventListener('input', () => {
  clearTimeout(typing);
  typing = setTimeout(find, 250);
});

byId('type').addEventListener('change', find);

byId('database').addEventListener('change', event => {
  location.hash = addressOf(Number(event.target.value), prefix, null, search);
});

byId('language').addEventListener('click', () => {
  changeLanguage(languageNow() === 'zh' ? 'en' : 'zh');
  drawWords();
  if (!state.rights) return;
  redrawList();
  openValue(openKey(), state.rights);
});

byId('token').addEventListener('submit', event => {
  event.preventDefault();
  const text = byId('secret').value.trim();
  // The whole file for curl may be pasted, or the URL that gache app add prints.
  const secret = (/user\s*=\s*"?[^":]+:([^"\s]+)/.exec(text) ?? /^rediss?:\/\/[^:]*:(.+)@[^@]+$/.exec(text))?.[1] ?? text;
  const user = byId('user').value.trim();
  token.value = !user && /^[\w-]+$/.test(secret) ? secret : `${user}:${secret}`;
  enter();
});

drawWords();
await enter();
repeat(LOOK, look);
repeat(() => Math.max(MOVES, (state.shards?.length ?? 0) * 50), lookAtMoves); // this question goes to all shards
repeat(() => Math.max(ALARMS, (state.shards?.length ?? 0) * 150), lookAtAlarms); // this one goes to all nodes
repeat(OPEN_KEY, checkValue);
repeat(() => (isFirstRound ? 50 : NEXT_NODE), lookAtNode);
repeat(2_000, lookAtFigures);
repeat(2_500, lookAtApps);
repeat(2_000, lookAtTop);
repeat(2_000, lookAtIndexes);
setInterval(tick, 1_000);
setInterval(tickList, 1_000);
