// Patterns as SCAN has them: *, ?, [a-c] and [^a]. They match bytes.

import { bytesOf, idOfName, nameOf } from './keytext.js';

/** The types that a search can ask for. */
export const TYPES = ['string', 'hash', 'list', 'set', 'zset', 'stream', 'ReJSON-RL'];

const STAR = null;

// A backslash escapes only the signs of patterns, because many keys have one: App\Models\User.
const partsOf = text => text.split(/((?<!\\)(?:[*?]|\[(?:\\\]|[^\]])+\]))/);
const idOfPlain = text => idOfName(text.replace(/\\([*?[\]])/g, '$1'));

/** Splits a typed text into the id of its plain beginning, and the pattern after it. */
export function parseSearch(text) {
  const [start, ...rest] = partsOf(text);
  return { prefix: idOfPlain(start), pattern: rest.join('') };
}

/** Returns the text that parseSearch splits into these parts. */
export const searchText = (prefix, pattern) =>
  nameOf(prefix).replace(pattern ? /\\(?=[*?[\]]|$)/g : /\\(?=[*?[\]])/g, '\\x5c').replace(/[*?[]/g, '\\$&') + pattern;

function testOfSet(inside) {
  const isNot = inside[0] === '^';
  const set = bytesOf(idOfPlain(isNot ? inside.slice(1) : inside));
  const ranges = [];
  for (let at = 0; at < set.length; at++) {
    const isRange = set[at + 1] === 0x2d && at + 2 < set.length;
    ranges.push([set[at], set[isRange ? at += 2 : at]].sort((a, b) => a - b));
  }
  return byte => ranges.some(([low, high]) => byte >= low && byte <= high) !== isNot;
}

/** Returns a function that tests an id. It uses no RegExp, in which a few stars can take minutes. */
export function matcherOf(pattern) {
  if (!pattern) return () => true;
  const tests = partsOf(pattern).flatMap((part, at) => {
    if (at % 2 === 0) return Array.from(bytesOf(idOfPlain(part)), wanted => byte => byte === wanted);
    return part === '*' ? STAR : part === '?' ? () => true : testOfSet(part.slice(1, -1));
  });
  return id => {
    const key = bytesOf(id);
    let [at, next, star, afterStar] = [0, 0, -1, 0];
    while (next < key.length) {
      if (tests[at] === STAR) [star, afterStar] = [at++, next];
      else if (tests[at]?.(key[next])) [at, next] = [at + 1, next + 1];
      else if (star >= 0) [at, next] = [star + 1, ++afterStar];
      else return false;
    }
    return tests.slice(at).every(test => test === STAR);
  };
}
