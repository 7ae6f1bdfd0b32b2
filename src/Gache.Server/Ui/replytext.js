// Reads a command line and writes a reply, both as redis-cli does.

import { bytesAsText, idOf, idOfName, jsonOf, visible } from './keytext.js';
import { t } from './text.js';

const LINES = 1_000; // of a reply
const CHARACTERS = 50_000;
const controls = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };
const escapes = { '\n': '\\n', '\r': '\\r', '\t': '\\t', '"': '\\"', '\\': '\\\\' };

/** Returns the arguments of a line for a JSON body; null if a quote is open, or has no space after it. */
export function argumentsOf(line) {
  const one = /\s*([^\s"']*)(?:"((?:\\.|[^"\\])*)"|'((?:\\'|[^'])*)')?(?=\s|$)/sy;
  const text = line.trim();
  const all = [];
  while (one.lastIndex < text.length) {
    const [whole, plain, double = '', single = ''] = one.exec(text) ?? [];
    if (!whole?.trim()) return null;
    all.push(jsonOf(idOf(plain + single.replaceAll("\\'", "'")) + idOfQuoted(double)));
  }
  return all;
}

const idOfQuoted = text => text.split(/(\\x[\da-fA-F]{2}|\\u\{[\da-f]{1,5}\}|\\.)/su).map((part, at) => {
  if (at % 2 === 0) return idOf(part);
  return part.length > 3 ? idOfName(part.toLowerCase()) : idOf(controls[part[1]] ?? part.slice(1));
}).join('');

/** Returns the line that argumentsOf splits into these arguments. */
export const lineOf = command => command.map(argument => {
  if (typeof argument !== 'string') return quoted(argument);
  if (/^[\w.:/@*{}+-]+$/.test(argument)) return argument;
  const isPlain = visible(argument) === argument && !/['\\]/.test(argument);
  return isPlain && argument.includes('"') ? `'${argument}'` : quoted(argument);
}).join(' ');

function quoted(value, most) {
  if (typeof value === 'string') return `"${visible(value.slice(0, most).replace(/[\n\r\t"\\]/g, char => escapes[char]))}"`;
  return `"${bytesAsText(Array.from(atob(value.base64).slice(0, most), char => char.charCodeAt(0))).replaceAll('"', '\\"')}"`;
}

function textOf(reply) {
  if (reply === null) return '(nil)';
  if (typeof reply === 'bigint') return `(integer) ${reply}`;
  if (Array.isArray(reply)) return '(empty array)';
  return reply.error === undefined ? quoted(reply, CHARACTERS) : `(error) ${visible(reply.error)}`;
}

function* linesOf(reply, head) {
  if (!Array.isArray(reply) || reply.length === 0) {
    yield head + textOf(reply);
    return;
  }
  const width = `${reply.length}`.length;
  for (const [at, item] of reply.entries()) yield* linesOf(item, `${at ? ' '.repeat(head.length) : head}${`${at + 1}`.padStart(width)}) `);
}

/** Returns the text of a reply, or its beginning. A report, such as that of INFO, keeps its lines. */
export function replyText(reply, isReport) {
  const isPlain = reply === 'OK' || (isReport && typeof reply === 'string');
  let text = '';
  let count = 0;
  for (const line of isPlain ? reply.split(/\r?\n/).map(one => visible(one)) : linesOf(reply, '')) {
    if (++count > LINES || (text += `${line}\n`).length > CHARACTERS) return `${text.slice(0, CHARACTERS).trimEnd()}\n${t('console.cut')}`;
  }
  return text.trimEnd();
}
