// Follows the changes of all keys with a prefix, and shows the last ones.
//
// A browser opens only six connections to a host, for all its tabs, and a stream takes one. So a hidden tab holds no stream, and visible
// tabs take turns. A stream continues at its last id, so a pause loses no change.

import { isFinal, refusalOf, send } from './api.js';
import { inDatabase } from './database.js';
import { byId, el, show } from './dom.js';
import { summaryOf } from './items.js';
import { DOCUMENT } from './json.js';
import { askablePrefix, idOf, nameOf, visible } from './keytext.js';
import { paced } from './pace.js';
import { t } from './text.js';

const SHOWN = 50;
const MOST_BYTES = 4_000_000; // a second; more would keep the page busy all the time
const MOST_COLLECTIONS = 10; // changes a second; for each the node reads a whole hash or list, unless the watch wants no values
const RETRY = 1_000; // milliseconds
const PAUSE = 250; // milliseconds between two drawings
const TURN = 1_000; // milliseconds for which a tab keeps its stream after another tab has begun one
const SLOW_START = 3_000; // milliseconds for which such a tab waits for its stream to be ready
const LONG_HIDDEN = 60_000; // milliseconds after which reading the keys again is cheaper than all missed changes

const tabs = new BroadcastChannel('gache-watch'); // unlike locks, it needs no secure context

let prefix = null; // null while nothing is watched
let latest = [];
let state = 'off'; // off, waiting, on, flooded, refused
let reason = '';
let stream = null;
let lastId = '';
let isNew = false; // the stream began without an id, so it misses what came before it
let hasValues = true; // false once they have cost too much
let onEvents = () => {};
let onLoss = () => {};
let timer = 0;
let turn = 0; // the timer that ends this tab's turn
let isReady = false; // the present stream has sent its first event
let hiddenAt = 0;

/**
 * Chooses the prefix to watch; null ends the watch. It begins with watchFrom.
 * @param events is called with the changes of the last moment.
 * @param loss is called when changes were missed, so that the keys must be read again.
 */
export function watch(start, events, loss) {
  endStream();
  [prefix, onEvents, onLoss, latest, lastId, reason, hasValues] = [start, events, loss, [], '', '', true];
  state = start === null ? 'off' : 'waiting';
  draw();
}

/** Begins the watch at the place that a list of its keys named. Lists name none while a shard is down. */
export function watchFrom(place) {
  if (prefix === null) return;
  lastId = place ?? '';
  begin();
}

/** Returns true while the watch reports the changes of a key. */
export const isWatched = id => state === 'on' && id.startsWith(prefix);

/** Begins again after there were too many changes, or a refusal. */
export function resume() {
  lastId = '';
  state = 'waiting';
  draw();
  begin();
}

function endStream() {
  stream?.abort();
  stream = null; // so that its end does not start another one
  clearTimeout(timer);
  clearTimeout(turn);
  [turn, isReady] = [0, false];
}

function endTurnIn(milliseconds) {
  clearTimeout(turn);
  turn = setTimeout(() => {
    endStream();
    timer = setTimeout(begin, TURN * (1 + 2 * Math.random())); // by chance, so that the tabs do not all return together
  }, milliseconds);
}

tabs.addEventListener('message', () => stream && !turn && endTurnIn(isReady ? TURN : SLOW_START));

document.addEventListener('visibilitychange', () => {
  if (state !== 'on' && state !== 'waiting') return;
  if (document.hidden) hiddenAt = Date.now();
  else if (Date.now() - hiddenAt > LONG_HIDDEN) lastId = '';
  begin();
});

async function begin() {
  endStream();
  if (document.hidden) return;
  tabs.postMessage('begins');
  const mine = new AbortController();
  stream = mine;
  isNew = !lastId;
  try {
    const headers = { Accept: 'text/event-stream', ...(lastId ? { 'Last-Event-ID': lastId } : {}) };
    const path = `/watch?prefix=${askablePrefix(prefix)}${inDatabase('&')}${hasValues ? '' : '&values=false'}`;
    const response = await send(path, { headers, signal: mine.signal });
    if (!response.ok) throw await refusalOf(response);
    await take(response.body.getReader(), mine);
  } catch (error) {
    if (stream !== mine) return;
    reason = error.problem?.detail ?? '';
    if (error.code === 'watch-compacted') lastId = '';
    else if (isFinal(error)) state = 'refused';
  }
  if (stream !== mine) return;
  endStream();
  if (!isStopped()) [state, timer] = ['waiting', setTimeout(begin, RETRY)];
  draw();
}

/** Returns true if only the user begins the watch again. */
const isStopped = () => state === 'flooded' || state === 'refused';

async function take(reader, mine) {
  const decoder = new TextDecoder();
  let rest = '';
  let second = performance.now();
  let count = 0;
  let collections = 0;
  for (;;) {
    const { done, value } = await reader.read();
    if (stream !== mine) return;
    if (done) {
      reason = /^: [\w-]+: (.+)/m.exec(rest)?.[1] ?? ''; // browsers get a refusal as a comment
      return;
    }
    const now = performance.now();
    if (now - second > 1_000) [second, count, collections] = [now, 0, 0];
    count += value.length;
    if (hasValues && (count > MOST_BYTES || collections > MOST_COLLECTIONS)) {
      hasValues = false;
      begin(); // at the last id, so no change is missed
      return;
    }
    if (count > MOST_BYTES) {
      state = 'flooded';
      return;
    }
    rest += decoder.decode(value, { stream: true });
    const end = rest.lastIndexOf('\n\n');
    if (end < 0) continue;
    const events = rest.slice(0, end).split('\n\n').map(parse).filter(event => event?.id.startsWith(prefix));
    rest = rest.slice(end + 2);
    collections += events.filter(event => event.type).length;
    if (events.length > 0) tell(events);
  }
}

/** Reads one event. Returns a change, or null for all other events. */
function parse(block) {
  let kind = '';
  let data = '';
  for (const line of block.split('\n')) {
    if (line.startsWith('id: ')) lastId = line.slice(4);
    else if (line.startsWith('event: ')) kind = line.slice(7);
    else if (line.startsWith('data: ')) data = line.slice(6);
  }
  if (kind === 'ready') {
    [state, reason, isReady] = ['on', '', true];
    if (turn) endTurnIn(TURN);
    if (isNew) onLoss();
    isNew = false;
    draw();
  } else if (kind === 'close') {
    if (JSON.parse(data).code === 'watch-compacted') lastId = ''; // in all other cases the watch continues
  }
  if (kind !== 'put' && kind !== 'delete' && kind !== 'expire') return null;
  const { key, value, revision, type, count } = JSON.parse(data);
  if (type === 'string') return { kind, id: idOf(key), revision, value: null, at: new Date() }; // a large one, without its value
  const isText = typeof value === 'string' && (!type || type === DOCUMENT);
  return { kind, id: idOf(key), revision, type, count, value: isText ? value.slice(0, 100) : null, at: new Date() };
}

function tell(events) {
  // A busy queue would push all other keys out of the list, so its change replaces its earlier ones.
  const collections = new Set();
  const kept = [];
  for (const event of [...events.toReversed(), ...latest]) {
    if (collections.has(event.id)) continue;
    if (event.type) collections.add(event.id);
    if (kept.push(event) === SHOWN) break;
  }
  latest = kept;
  onEvents(events);
  drawSoon();
}

const drawSoon = paced(PAUSE, draw);

function draw() {
  const text = state === 'flooded' ? t('changes.flooded') : state === 'waiting' || state === 'refused' ? reason || t('changes.waiting') : state === 'off' ? t('changes.off') : latest.length === 0 ? t('changes.none') : null;
  show(byId('changes'),
    text && el('p', null, text, ' ', isStopped() && el('button', { type: 'button', 'data-do': 'resume' }, t('changes.resume'))),
    state === 'on' && !hasValues && el('p', null, t('changes.no-values')),
    latest.length > 0 && el('ol', { class: 'changes' }, latest.map(({ kind, id, type, count, value, at }) => el('li', null,
      el('time', null, at.toLocaleTimeString('en-GB')), el('span', { class: `kind ${kind}` }, type ? t('change.items') : t(`change.${kind}`)),
      el('button', { type: 'button', class: 'key', 'data-key': id }, nameOf(id) || t('items.empty')),
      type && value === null && el('span', { class: 'size' }, summaryOf({ type, count })),
      kind === 'put' && value !== null && el('span', { class: 'new' }, visible(value))))));
}

/** Draws the texts again in another language. */
export const redrawChanges = draw;
