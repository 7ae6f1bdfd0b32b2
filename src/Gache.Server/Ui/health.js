// Describes the health of the cluster in one sentence, and says what to do.

import { t } from './text.js';

const NEWS = 15_000; // milliseconds for which a new leader is shown
const NODES_SHOWN = 3; // of an alarm

const TOLERANCE = 'machines that may still fail: '; // a line of /readyz that is no warning

const leaders = new Map();

/** Returns the number of slots of a shard. */
export const slotsOf = shard => shard.slots.reduce((sum, [first, last]) => sum + last - first + 1, 0);

/** Returns the beginning of a shard's id, which gache's commands take as its name. */
export const nameOfShard = shard => shard.shard.slice(0, 6);

/** Returns true if the member takes part in votes. */
export const votes = member => member.role !== 'learner';

/** Remembers who leads, so that a change can be shown for a while. */
function newLeaders(shards) {
  const now = Date.now();
  for (const { shard, leader } of shards) {
    const known = leaders.get(shard);
    if (leader && known?.leader !== leader) leaders.set(shard, { leader, since: known ? now : 0 });
  }
  return shards.filter(({ shard, leader }) => leader && now - leaders.get(shard).since < NEWS);
}

/** Returns the reasons in /readyz, and the alarms of all nodes. Those of this node are in both, and are shown once. */
function linesToShow(lines, report) {
  const own = lines.filter(line => line !== 'ready' && !line.startsWith(TOLERANCE));
  if (!report) return own;
  const where = nodes => nodes.slice(0, NODES_SHOWN).join(', ')
    + (nodes.length > NODES_SHOWN ? ` ${t('and-more-nodes', { n: nodes.length - NODES_SHOWN })}` : '');
  return [
    ...own.filter(line => !line.startsWith('warning: ') && !report.alarms.some(alarm => alarm.text === line)),
    ...report.alarms.map(({ code, text, nodes }) => `${code} (${where(nodes)}): ${text}`),
  ];
}

/**
 * Puts the node's verdict on the cluster into words. Without the right to see it, only this node's /readyz counts.
 * @returns {{level: 'good'|'warning'|'bad'|'unknown', text: string, advice: {text: string, command?: string}[], told: string[]}}
 * 'told' has the nodes' own sentences.
 */
export function judge({ isSilent, isReady, lines, alarms, shards, at, login }) {
  if (isSilent) return { level: 'bad', text: t('silent'), advice: [{ text: t('silent.do') }], told: [] };
  if (lines === null) return { level: 'unknown', text: t('asking'), advice: [], told: [] };
  const told = linesToShow(lines, shards && alarms);
  if (!shards) {
    if (!isReady) return { level: 'bad', text: t('not-ready'), advice: [], told };
    return { level: told.length > 0 ? 'warning' : 'good', text: t(told.length > 0 ? 'ready.warned' : 'ready'), advice: [], told };
  }

  const news = newLeaders(shards).map(shard => ({ text: t('new-leader', { shard: nameOfShard(shard), leader: shard.leader }) }));
  const verdict = alarms?.verdict;
  const members = shards.flatMap(shard => shard.members.map(member => ({ ...member, shard })));
  const down = members.filter(member => verdict?.silent.includes(member.apiAddr));
  const unserved = verdict && { n: verdict.slots, shard: nameOfShard(verdict) };
  if (verdict?.finding === 'no-leader') {
    const nodes = down.filter(member => member.shard.shard === verdict.shard).map(member => member.apiAddr).sort().join(', ');
    const advice = [nodes ? { text: t('no-leader.start', { nodes }) } : { text: t('no-leader.wait') }];
    return { level: 'bad', text: t('no-leader', unserved), advice, told };
  }
  if (verdict?.finding === 'no-owner') return { level: 'bad', text: t('no-owner', unserved), advice: [{ text: t('no-owner.do') }], told };
  if (verdict?.finding === 'leader-silent') return { level: 'bad', text: t('leader-silent', unserved), advice: [], told };
  if (!isReady) return { level: 'bad', text: t('not-ready'), advice: [{ text: t('not-ready.do') }], told };
  if (!verdict) return { level: 'unknown', text: t('asking'), advice: [], told };

  const level = verdict.needsAction ? 'warning' : 'good';
  if (verdict.finding === 'alarm') return { level, text: t('warned'), advice: news, told };
  if (verdict.silent.length > 0) {
    const text = t('down', { n: verdict.silent.length, nodes: verdict.silent.join(', ') });
    return { level, text, advice: [...adviceForSilent(down, shards, at, login), ...news], told };
  }

  if (told.length > 0) return { level, text: t('noticed'), advice: news, told };

  const nodes = members.length;
  const text = nodes === 1 ? t('well.node') : shards.length === 1 ? t('well.shard', { nodes }) : t('well', { shards: shards.length, nodes });
  return { level, text, advice: news, told };
}

/** Says what to do about members that do not answer. */
function adviceForSilent(down, shards, at, login) {
  const isUp = member => !down.some(silent => silent.apiAddr === member.apiAddr);
  const atRisk = shards.find(shard => {
    const voters = shard.members.filter(votes);
    const alive = voters.filter(isUp).length;
    return alive < voters.length && alive - 1 < Math.floor(voters.length / 2) + 1;
  });
  const voter = down.find(votes);
  const successor = voter?.shard.members.find(member => !votes(member) && !member.spare && isUp(member));
  const hasSpare = !successor && voter?.shard.members.some(member => member.spare && member.priority !== 0 && isUp(member));
  return [
    { text: t(voter ? 'down.start' : 'down.learner') },
    ...(successor ? [{ text: t('down.joining', { nodes: successor.apiAddr }) }] : []),
    ...(hasSpare ? [{ text: t('down.spare') }] : []),
    ...(voter && !hasSpare && !successor ? [{
      text: t(voter.shard.size ? 'down.successor' : 'down.replace'),
      command: `gache cluster replace ${voter.apiAddr} --with HOST:RAFTPORT --at ${at}${login}`,
    }] : []),
    ...(atRisk ? [{ text: t('down.risk', { shard: nameOfShard(atRisk) }) }] : []),
  ];
}
