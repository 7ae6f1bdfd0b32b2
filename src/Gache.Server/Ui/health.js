// Describes the health of the cluster in one sentence, and says what to do.

import { t } from './text.js';

const ALL_SLOTS = 16_384;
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
    + (nodes.length > NODES_SHOWN ? ` ${t('and-more', { n: nodes.length - NODES_SHOWN })}` : '');
  return [
    ...own.filter(line => !line.startsWith('warning: ') && !report.alarms.some(alarm => alarm.text === line)),
    ...report.alarms.map(({ code, text, nodes }) => `${code} (${where(nodes)}): ${text}`),
  ];
}

/**
 * Returns the health that follows from the node's answers.
 * @returns {{level: 'good'|'warning'|'bad'|'unknown', text: string, advice: {text: string, command?: string}[], told: string[]}}
 * 'told' has the nodes' own sentences.
 */
export function judge({ isSilent, isReady, lines, alarms, shards, at, login }) {
  if (isSilent) return { level: 'bad', text: t('silent'), advice: [{ text: t('silent.do') }], told: [] };
  if (lines === null) return { level: 'unknown', text: t('asking'), advice: [], told: [] };
  const told = linesToShow(lines, shards && alarms);
  const notices = shards && alarms ? alarms.alarms.filter(alarm => alarm.notice).length : 0;
  const needsAction = told.length > notices;
  if (!shards) {
    return { level: !isReady ? 'bad' : needsAction ? 'warning' : 'good', text: t(isReady ? 'ready' : 'not-ready'), advice: [], told };
  }

  const members = shards.flatMap(shard => shard.members.map(member => ({ ...member, shard })));
  const down = members.filter(member => member.reachable === false);
  const leaderless = shards.filter(shard => !shard.leader && slotsOf(shard) > 0);
  const unowned = ALL_SLOTS - shards.reduce((sum, shard) => sum + slotsOf(shard), 0);
  const addresses = list => list.map(member => member.apiAddr).sort().join(', ');
  const news = newLeaders(shards).map(shard => ({ text: t('new-leader', { shard: nameOfShard(shard), leader: shard.leader }) }));

  if (leaderless.length > 0) {
    const [shard] = leaderless;
    const missing = shard.members.filter(member => member.reachable === false);
    return {
      level: 'bad',
      text: t('no-leader', { n: leaderless.reduce((sum, one) => sum + slotsOf(one), 0), shard: nameOfShard(shard) }),
      advice: [missing.length > 0 ? { text: t('no-leader.start', { nodes: addresses(missing) }) } : { text: t('no-leader.wait') }],
      told,
    };
  }
  if (unowned > 0 && !isReady) return { level: 'bad', text: t('no-owner', { n: unowned }), advice: [{ text: t('no-owner.do') }], told };
  if (!isReady) return { level: 'bad', text: t('not-ready'), advice: [{ text: t('not-ready.do') }], told };

  if (down.length > 0) {
    const atRisk = shards.find(shard => {
      const voters = shard.members.filter(votes);
      const alive = voters.filter(member => member.reachable !== false).length;
      return alive < voters.length && alive - 1 < Math.floor(voters.length / 2) + 1;
    });
    const voter = down.find(votes);
    const successor = voter?.shard.members.find(member => !votes(member) && !member.spare && member.reachable !== false);
    const hasSpare = !successor && voter?.shard.members.some(member => member.spare && member.priority !== 0 && member.reachable !== false);
    return {
      level: voter || needsAction ? 'warning' : 'good',
      text: t('down', { n: down.length, nodes: addresses(down) }),
      advice: [
        { text: t(voter ? 'down.start' : 'down.learner') },
        ...(successor ? [{ text: t('down.joining', { nodes: successor.apiAddr }) }] : []),
        ...(hasSpare ? [{ text: t('down.spare') }] : []),
        ...(voter && !hasSpare && !successor ? [{
          text: t(voter.shard.size ? 'down.successor' : 'down.replace'),
          command: `gache cluster replace ${voter.apiAddr} --with HOST:RAFTPORT --at ${at}${login}`,
        }] : []),
        ...(atRisk ? [{ text: t('down.risk', { shard: nameOfShard(atRisk) }) }] : []),
        ...news,
      ],
      told,
    };
  }
  if (needsAction) return { level: 'warning', text: t('warned'), advice: news, told };

  const nodes = members.length;
  const text = nodes === 1 ? t('well.node') : shards.length === 1 ? t('well.shard', { nodes }) : t('well', { shards: shards.length, nodes });
  return { level: 'good', text, advice: news, told };
}
