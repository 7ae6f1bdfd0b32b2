// Compares and merges versions of a value: strings by lines, and documents by members.

import { membersOf } from './json.js';

const MOST_EDITS = 1_000; // added and removed lines that a comparison searches for

/** Splits a text into lines that keep their ends. The last line has no end, and may be empty. */
export const linesOf = text => text.split(/(?<=\n|\r(?!\n))/).concat(/[\r\n]$/.test(text) ? [''] : []);

const withoutEnd = line => line.replace(/[\r\n]+$/, '');
const endOf = (line = '') => line.slice(withoutEnd(line).length);

/** Returns the hunks that turn old lines into new ones, by Myers's algorithm. A hunk replaces old.slice(from, to) by its lines. */
export function hunksOf(old, fresh) {
  const paths = new Map(); // by diagonal: the path that reaches furthest. Each step is one edit and the equal lines after it
  for (let edits = 0; edits <= MOST_EDITS; edits++) {
    for (let diagonal = -edits; diagonal <= edits; diagonal += 2) {
      const [removing, adding] = [paths.get(diagonal - 1), paths.get(diagonal + 1)];
      const isRemoval = removing && !(adding?.x > removing.x);
      let x = isRemoval ? removing.x + 1 : adding?.x ?? 0;
      while (x < old.length && old[x] === fresh[x - diagonal]) x++;
      const path = { x, y: x - diagonal, isRemoval, before: isRemoval ? removing : adding };
      if (x >= old.length && path.y >= fresh.length) return hunksAlong(path, fresh);
      paths.set(diagonal, path);
    }
  }
  let [from, tail] = [0, 0];
  while (old[from] === fresh[from]) from++;
  while (from + tail < Math.min(old.length, fresh.length) && old.at(-1 - tail) === fresh.at(-1 - tail)) tail++;
  return [{ from, to: old.length - tail, lines: fresh.slice(from, fresh.length - tail) }];
}

function hunksAlong(path, fresh) {
  const hunks = [];
  for (let step = path; step.before; step = step.before) {
    const { x, y } = step.before;
    const to = step.isRemoval ? x + 1 : x;
    if (hunks[0]?.from !== to) hunks.unshift({ to, lines: [] });
    hunks[0].from = x;
    if (!step.isRemoval) hunks[0].lines.unshift(fresh[y]);
  }
  return hunks;
}

/** Returns the lines with hunks applied, which are in order and do not overlap. */
const patched = (old, hunks) =>
  hunks.flatMap(({ from, lines }, at) => old.slice(hunks[at - 1]?.to, from).concat(lines)).concat(old.slice(hunks.at(-1)?.to));

/** Gives an edited text the line ends of its original, because a textarea turns them all into \n. A new line ends as its neighbour. */
export function withLineEnds(text, original) {
  if (!original.includes('\r')) return text;
  const old = linesOf(original);
  const hunks = hunksOf(old.map(withoutEnd), text.split('\n'));
  for (const hunk of hunks) hunk.lines = hunk.lines.map((line, at) => line + endOf(old[Math.min(hunk.from + at, hunk.to - 1)]));
  let end = endOf(old[0]);
  return patched(old, hunks).map((line, at, all) => {
    const wouldJoin = end === '\r' && line === '\n' && at > 0; // two ends would become one \r\n
    if (endOf(line) && !wouldJoin) end = endOf(line);
    return withoutEnd(line) + (at < all.length - 1 ? end : '');
  }).join('');
}

/** Returns a text with the changes of both versions; null if they change the same line, or add lines at the same place. */
export function mergeLines(base, mine, theirs) {
  const old = linesOf(base);
  const hunks = [];
  for (const hunk of [mine, theirs].flatMap(text => hunksOf(old, linesOf(text))).sort((a, b) => a.from - b.from)) {
    const last = hunks.at(-1);
    if (last?.from === hunk.from && last.to === hunk.to && last.lines.join('') === hunk.lines.join('')) continue;
    if (last && (hunk.from < last.to || hunk.from === last.from)) return null;
    hunks.push(hunk);
  }
  return patched(old, hunks).join('');
}

/** Returns a minified document with the changes of both versions; null if they change the same value. An array is one value. */
export function mergeMembers(base, mine, theirs) {
  if (mine === base || mine === theirs) return theirs; // undefined for a member that is gone
  if (theirs === base) return mine;
  if (![base, mine, theirs].every(text => text?.startsWith('{'))) return null;
  const versions = [base, mine, theirs].map(membersOf);
  const [oldNames, myNames, theirNames] = versions.map(members => [...members.keys()]);
  const hasMyOrder = myNames.some((name, at) => name !== oldNames[at]);
  const members = [];
  for (const name of new Set(hasMyOrder ? myNames.concat(theirNames) : theirNames.concat(myNames))) {
    const value = mergeMembers(...versions.map(version => version.get(name)));
    if (value === null) return null;
    if (value !== undefined) members.push(`${JSON.stringify(name)}:${value}`);
  }
  return `{${members.join(',')}}`;
}
