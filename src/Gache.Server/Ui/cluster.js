// Draws slots, shards, members and moves.

import { byId, el, show } from './dom.js';
import { nameOfShard, slotsOf } from './health.js';
import { bytes, number, t } from './text.js';

const ALL_SLOTS = 16_384;
const RANGES_SHOWN = 6;

let mostLeft = 0; // of the moves that are under way

/** Draws the section. */
export function drawCluster({ shards, moves, place, oldSince }) {
  const colours = new Map(shards.map(shard => shard.shard).sort().map((id, at) => [id, `shard${at % 8}`]));
  drawSlots(shards, moves, colours, oldSince);
  const hasZones = shards.some(shard => shard.members.some(isZoneNew));
  const columns = ['shard', 'node', ...(hasZones ? ['zone'] : []), 'role', 'lag', 'keys', 'memory', 'disk', 'version'];
  show(byId('shards'), el('table', null,
    el('thead', null, el('tr', null, columns.map(name => el('th', { scope: 'col' }, t(`col.${name}`))))),
    shards.map(shard => el('tbody', null,
      el('tr', { class: 'shard' }, shardCell(shard, colours)),
      [...shard.members].sort(byAddress).map(member => memberRow(member, place, Boolean(oldSince), hasZones)))),
  ));
}

const byAddress = (a, b) => a.apiAddr.localeCompare(b.apiAddr, 'en', { numeric: true });

/** Returns true if the zone says more than the member's address does. */
const isZoneNew = ({ zone, apiAddr }) => zone && zone !== apiAddr.toLowerCase().replace(/:\d+$/, '').replace(/^\[|\]$/g, '');

const barOf = (ranges, label) => el('path', { class: label, d: ranges.map(([first, last]) => `M${first} 0H${last + 1}V1H${first}z`).join('') });

/** Shards whose pasts begin within this many milliseconds share one date. No two shards are created at the same moment. */
const SAME_PAST = 60_000;

/** Returns the earliest moment that a live member of the shard can give; Infinity if none can. */
const earliestOf = shard => Math.min(
  ...shard.members.filter(member => member.earliestMoment && member.reachable !== false).map(member => Date.parse(member.earliestMoment)));

function drawSlots(shards, moves, colours, oldSince) {
  const owned = shards.reduce((sum, shard) => sum + slotsOf(shard), 0);
  const moving = (moves?.moves ?? []).map(({ slot }) => [slot, slot]);
  const unserved = shards.filter(shard => !shard.leader).reduce((sum, shard) => sum + slotsOf(shard), 0);
  const tolerated = Math.min(...shards.filter(shard => slotsOf(shard) > 0).map(shard => shard.failuresTolerated));
  const pasts = shards.filter(shard => slotsOf(shard) > 0).map(earliestOf);
  const [oldest, earliest] = [Math.min(...pasts), Math.max(...pasts)];
  const archived = shards.find(shard => shard.archivedUntil)?.archivedUntil;
  const text = [
    oldSince && t('old', { time: oldSince.toLocaleTimeString('en-GB') }),
    owned === ALL_SLOTS ? t('slots.all', { n: owned }) : t('slots.some', { n: owned, free: ALL_SLOTS - owned }),
    unserved > 0 && t('slots.unserved', { n: unserved }),
    !oldSince && Number.isFinite(tolerated) && t('tolerated', { n: tolerated }),
    !oldSince && Number.isFinite(earliest) && t('earliest', { time: new Date(earliest).toLocaleString('sv-SE') }),
    !oldSince && Number.isFinite(earliest) && earliest - oldest >= SAME_PAST
      && t('earliest.some', { time: new Date(oldest).toLocaleString('sv-SE') }),
    !oldSince && archived && t('archived', { time: new Date(archived).toLocaleString('sv-SE') }),
  ].filter(Boolean).join(' ');
  show(byId('slots'),
    el('p', null, text),
    el('svg', { class: owned < ALL_SLOTS && 'free', viewBox: `0 0 ${ALL_SLOTS} 1`, preserveAspectRatio: 'none', role: 'img', 'aria-label': `${text} ${shards.map(shard => `${nameOfShard(shard)}: ${rangesOf(shard)}`).join('; ')}` },
      shards.map(shard => barOf(shard.slots, `${colours.get(shard.shard)}${shard.leader ? '' : ' unserved'}`)),
      moving.length > 0 && barOf(moving, 'moving')),
    movesList(moves));
}

function movesList(moves) {
  mostLeft = moves?.left ? Math.max(mostLeft, moves.left) : 0;
  if (!moves?.left) return null;
  const pairs = new Map();
  for (const { from, to } of moves.moves) {
    const pair = t('move', { from: from.slice(0, 6), to: to.slice(0, 6) });
    pairs.set(pair, (pairs.get(pair) ?? 0) + 1);
  }
  return el('p', { class: 'moves' }, t('moves', { n: moves.left }), ' ', [...pairs.keys()].join('; '), ' ', el('progress', { max: mostLeft, value: mostLeft - moves.left, 'aria-label': t('moves', { n: moves.left }) }));
}

/** Writes the slots of a shard. Scattered slots are only counted from some range on. */
function rangesOf(shard) {
  const shown = shard.slots.slice(0, RANGES_SHOWN).map(([first, last]) => (first === last ? `${first}` : `${first}–${last}`)).join(', ');
  return shard.slots.length > RANGES_SHOWN ? `${shown} ${t('and-more', { n: shard.slots.length - RANGES_SHOWN })}` : shown;
}

/** Draws the shard beside its members, so that the table stays low. */
function shardCell(shard, colours) {
  return el('th', { rowspan: shard.members.length + 1, scope: 'rowgroup' },
    el('i', { class: `swatch ${colours.get(shard.shard)}` }), t('shard', { name: nameOfShard(shard) }), ' ',
    !shard.leader && [el('b', { class: 'bad' }, t('leaderless')), ' '],
    el('span', null, t('slots', { n: slotsOf(shard) }), shard.slots.length > 0 && ` · ${rangesOf(shard)}`,
      shard.size > 0 && ` · ${t('size', { n: shard.size })}`));
}

/** Draws a member. Its figures are grey if they are old, because it or the page's own node does not answer. */
function memberRow(member, place, isSilent, hasZones) {
  const isHere = member.apiAddr === place;
  const state = member.reachable === false ? 'down' : member.late ? 'late' : 'up';
  const isOld = isSilent || state === 'down';
  const cell = (name, ...content) => el('td', { 'data-label': t(`col.${name}`), class: isOld && 'old', title: isOld && t('last-known') }, content);
  return el('tr', { class: state },
    el('th', { scope: 'row' }, el('i', { class: `dot ${state}` }),
      isHere ? member.apiAddr : el('a', { href: `${location.protocol}//${member.apiAddr}/ui#cluster`, rel: 'noreferrer' }, member.apiAddr),
      isHere && [' ', el('small', null, t('here'))],
      state === 'down' && [' ', el('b', { class: 'bad' }, t('silent-node'))],
      state === 'late' && [' ', el('b', null, t('late'))]),
    hasZones && cell('zone', member.zone),
    cell('role', t(`role.${member.spare ? 'spare' : member.role}`)),
    cell('lag', member.role === 'leader' ? '0' : member.lag === null ? '–' : member.lag === 0 ? '0' : t('entries', { n: member.lag })),
    cell('keys', member.keys === undefined ? '–' : number(member.keys)),
    cell('memory', memoryOf(member)),
    cell('disk', member.freeDiskBytes === undefined ? '–' : t('free', { size: bytes(member.freeDiskBytes) }),
      member.coldBytes > 0 && ` · ${t('cold.size', { size: bytes(member.coldBytes) })}`),
    cell('version', member.version ?? '–'));
}

function memoryOf({ storeBytes, maxStoreBytes }) {
  if (storeBytes === undefined) return '–';
  if (!maxStoreBytes) return bytes(storeBytes);
  const percent = Math.round(storeBytes / maxStoreBytes * 100);
  return [t('of', { part: bytes(storeBytes), all: bytes(maxStoreBytes) }), ' ', el('meter', { min: 0, max: 100, high: 85, value: percent, 'aria-label': t('full', { n: percent }) }, `${percent} %`)];
}
