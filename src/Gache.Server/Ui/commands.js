// The commands that an operator may need next, ready to copy.

import { nameOfShard, slotsOf, votes } from './health.js';
import { copyLine } from './copy.js';
import { el } from './dom.js';
import { t } from './text.js';

/** Returns the commands that fit the state of the cluster, the most urgent first. */
export function commandsFor({ shards, moves, at, login }) {
  const end = `--at ${at}${login}`;
  const list = [];
  const say = (name, command, values) => list.push({ text: t(`command.${name}`, values), command });
  const live = shards.filter(shard => shard.leader);
  // A shard without a leader cannot change its members. One with a size replaces them by itself, and a removal would shrink it.
  const members = live.filter(shard => !shard.size).flatMap(shard => shard.members);
  const lost = shards.find(shard => !shard.leader && shard.members.some(member => member.reachable === false));
  const counts = live.map(slotsOf);

  for (const member of members.filter(one => one.reachable === false).slice(0, 3)) say('remove', `gache cluster remove ${member.apiAddr} ${end}`, { node: member.apiAddr });
  if (lost) say('recover', 'gache cluster recover --raft-dir FOLDER', { shard: nameOfShard(lost) });
  if (shards.some(shard => shard.featureLevel && shard.members.length > 0 && shard.members.every(member => member.featureLevel > shard.featureLevel))) say('upgrade', `gache cluster upgrade ${end}`);
  if (moves?.left > 0) say('moves', `gache cluster show ${end}`);
  else if (counts.length > 1 && Math.max(...counts) - Math.min(...counts) > 16_384 / counts.length / 2) say('rebalance', `gache cluster rebalance ${end}`);
  const small = shards.find(shard => shard.members.filter(votes).length < 3);
  if (small && small.addr) say('add', `gache --raft-addr HOST:RAFTPORT -p PORT --raft-join ${small.apiAddr}`, { n: small.members.filter(votes).length });
  if (!moves?.left) say('show', `gache cluster show ${end}`);
  say('backup', `gache backup all.backup ${end}`);
  return list;
}

/** Returns a command as it is typed on the node's machine. A clone has ./gache. */
const typed = command => command.replace('gache', document.documentElement.dataset.program);

/** Draws a list of advice. */
export const adviceList = list => el('ul', { class: 'advice' }, list.map(({ text, command }) => el('li', null, el('span', null, text), command && copyLine(typed(command)))));
