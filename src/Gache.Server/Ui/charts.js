// The last five minutes of this node, from its metrics. Only the page keeps them.

import { ask, ownRequests } from './api.js';
import { byId, el, show } from './dom.js';
import { ownCommands } from './redis.js';
import { bytes, number, t } from './text.js';

const MINUTES = 5;
const STEP = 2_000; // milliseconds between two samples
const MOST = MINUTES * 60_000 / STEP;
const PROTOCOLS = ['redis', 'http'];
const STAGES = ['queue', 'replicate', 'apply', 'answer'];

const samples = [];
let last = null;
let leader = null;

/** Returns the sums of the metrics with these names. */
function sumsOf(text, names) {
  const sums = Object.fromEntries(names.map(name => [name, 0]));
  for (const line of text.split('\n')) {
    const end = line.search(/[ {]/);
    const name = line.slice(0, end);
    if (end > 0 && Object.hasOwn(sums, name)) sums[name] += Number(line.slice(line.lastIndexOf(' ') + 1));
  }
  return sums;
}

const stageNames = STAGES.flatMap(stage => [`gache_server_${stage}_duration_seconds_sum`, `gache_server_${stage}_duration_seconds_count`]);
const names = ['gache_http_answers_total', 'gache_redis_commands_total', 'gache_store_size_bytes', 'gache_store_limit_bytes', 'gache_server_is_leader', 'gache_process_start_time_seconds', ...stageNames];

/** Takes a sample, and returns the metrics. If only leaders have a figure, the charts name the leader of this node's shard. */
export async function sample(of) {
  const [own, commands] = [ownRequests(), ownCommands()];
  const metrics = await (await ask('/metrics', {}, 5_000)).text();
  const now = { at: performance.now(), own, commands, ...sumsOf(metrics, names) };
  leader = of; // only here, because another sample may have begun meanwhile
  const before = last;
  last = now;
  if (before && before.gache_process_start_time_seconds === now.gache_process_start_time_seconds) samples.push(compare(before, now));
  while (samples.length > 0 && now.at - samples[0].at > MINUTES * 60_000) samples.shift();
  drawCharts();
  return metrics;
}

function compare(before, now) {
  const grown = name => now[name] - before[name];
  const seconds = (now.at - before.at) / 1000;
  return {
    at: now.at,
    redis: Math.max(0, grown('gache_redis_commands_total') - grown('commands')) / seconds,
    http: Math.max(0, grown('gache_http_answers_total') - (now.own - before.own)) / seconds,
    stages: STAGES.map(stage => {
      const count = grown(`gache_server_${stage}_duration_seconds_count`);
      return count > 0 && now.gache_server_is_leader ? grown(`gache_server_${stage}_duration_seconds_sum`) / count * 1000 : 0;
    }),
    memory: now.gache_store_size_bytes,
    limit: now.gache_store_limit_bytes,
  };
}

/** Returns a round number that is not below the value, so that the scale rarely changes. */
function roof(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].map(step => step * power).find(step => step >= value);
}

/** Draws areas on top of each other. Each layer has one value a sample. */
function chart(layers, most, label) {
  const now = samples.at(-1)?.at ?? 0;
  const x = at => (MOST - (now - at) / STEP).toFixed(1);
  const y = value => (100 - value / most * 100).toFixed(1);
  const below = samples.map(() => 0);
  return el('svg', { viewBox: `0 0 ${MOST} 100`, preserveAspectRatio: 'none', role: 'img', 'aria-label': label }, samples.length > 1 && layers.map((layer, number) => {
    const floor = samples.map((one, at) => `${x(one.at)} ${y(below[at])}`).reverse();
    const top = samples.map((one, at) => `${x(one.at)} ${y(below[at] += layer[at])}`);
    return el('path', { class: `layer${number}`, d: `M${top.join('L')}L${floor.join('L')}z` });
  }));
}

const figure = (title, value, scale, drawing, ...more) => el('figure', null,
  el('figcaption', null, el('span', null, title), el('b', null, value)), el('span', { class: 'scale' }, scale), drawing, el('p', { class: 'axis' }, el('span', null, t('minutes-ago', { n: MINUTES })), el('span', null, t('now'))), more);

/** Draws the section. */
export function drawCharts() {
  if (!last) return;
  const now = samples.at(-1);
  const requests = samples.map(one => one.redis + one.http);
  const topRequests = roof(Math.max(10, ...requests));
  const perSecond = value => number(value, value < 10 ? 1 : 0);
  const rate = now ? perSecond(requests.at(-1)) : '–';

  const writes = samples.map(one => one.stages.reduce((sum, part) => sum + part, 0));
  const topWrites = roof(Math.max(1, ...writes));
  const total = writes.findLast(value => value > 0);
  const lastStages = samples.findLast((_, at) => writes[at] > 0)?.stages;
  const milliseconds = value => t('ms', { value: number(value, value < 1 ? 2 : value < 10 ? 1 : 0) });

  const memory = samples.map(one => one.memory);
  const limit = last.gache_store_limit_bytes;
  const size = last.gache_store_size_bytes;
  const most = Math.max(...memory, size);
  const topMemory = most > limit / 20 ? limit : Math.min(limit, 2 ** Math.ceil(Math.log2(most * 1.5))); // a small part of the bound would be invisible

  show(byId('charts'),
    figure(t('requests'), rate, number(topRequests),
      chart(PROTOCOLS.map(name => samples.map(one => one[name])), topRequests, t('chart', { title: t('requests'), now: rate, most: number(Math.max(0, ...requests)) })),
      el('ul', { class: 'legend' }, PROTOCOLS.map((name, at) => el('li', null, el('i', { class: `swatch layer${at}` }), t(`protocol.${name}`), now && ` ${perSecond(now[name])}`)))),
    figure(t('stages'), total ? milliseconds(total) : '–', milliseconds(topWrites),
      chart(STAGES.map((_, stage) => samples.map(one => one.stages[stage])), topWrites, t('chart', { title: t('stages'), now: total ? milliseconds(total) : '–', most: milliseconds(Math.max(0, ...writes)) })),
      el('ul', { class: 'legend' }, STAGES.map((stage, at) => el('li', null, el('i', { class: `swatch layer${at}` }), t(`stage.${stage}`), lastStages && ` ${milliseconds(lastStages[at])}`))),
      !last.gache_server_is_leader && leader && el('p', null, t('stages.follower'), ' ', el('a', { href: `${location.protocol}//${leader}/ui#cluster` }, leader))),
    figure(t('memory'), t('of', { part: bytes(size), all: bytes(limit) }), bytes(topMemory),
      chart([memory], topMemory, t('chart', { title: t('memory'), now: bytes(size), most: bytes(most) }))));
}
