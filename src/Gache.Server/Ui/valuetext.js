// Writes a value as text, as JSON or in hexadecimal digits.

import { el } from './dom.js';
import { indented, isJson } from './json.js';
import { sizeOf, visible } from './keytext.js';

const CHARACTERS = 50_000; // drawn at once: a browser needs long to lay out a mebibyte
const PIECE = 8_000; // characters of a text that are laid out together
const MODES = ['text', 'json', 'hex'];

const digitsOf = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));
const signOf = Array.from({ length: 256 }, (_, byte) => (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : '·'));

function asHex(raw, end) {
  const lines = [];
  for (let row = 0; row < end; row += 16) {
    let digits = '';
    let signs = '';
    for (let at = row; at < Math.min(row + 16, end); at++) {
      digits += `${digitsOf[raw[at]]} `;
      signs += signOf[raw[at]];
    }
    lines.push(`${row.toString(16).padStart(6, '0')}  ${digits.padEnd(48)} ${signs}`);
  }
  return lines.join('\n');
}

/** Cuts a text at line ends into blocks. The browser lays out only those that are in sight. */
export function piecesOf(text) {
  if (text.length <= 2 * PIECE) return text;
  const pieces = [];
  for (let from = 0; from < text.length;) {
    const end = text.indexOf('\n', from + PIECE);
    pieces.push(el('span', { class: 'piece' }, end < 0 ? text.slice(from) : text.slice(from, end)));
    from = end < 0 ? text.length : end + 1;
  }
  return pieces;
}

const rawOf = value => (typeof value === 'string' ? new TextEncoder().encode(value) : Uint8Array.from(atob(value.base64), char => char.charCodeAt(0)));

/** Caches the text of one value, so that a countdown does not format a mebibyte each second. */
const formatted = { value: null, mode: null, isWhole: false, text: '', left: 0, modes: MODES };

/** Returns the text of a value, what is left out of it, the modes that fit the value, the chosen one, and its size in bytes. */
export function format(value, mode, isWhole) {
  if (formatted.value === value && formatted.mode === mode && formatted.isWhole === isWhole) return formatted;
  const json = typeof value === 'string' && isJson(value) ? indented(value) : null;
  const modes = MODES.filter(one => (one === 'json' ? json !== null : one === 'hex' || typeof value === 'string'));
  const chosen = modes.includes(mode) ? mode : json !== null ? 'json' : modes[0];
  let text;
  let left = 0;
  if (chosen === 'hex') {
    const raw = rawOf(value);
    const end = isWhole ? raw.length : Math.min(raw.length, CHARACTERS / 16);
    [text, left] = [asHex(raw, end), raw.length - end];
  } else {
    const all = chosen === 'json' ? json : value;
    text = isWhole ? all : all.slice(0, CHARACTERS);
    left = all.length - text.length;
    text = visible(text, true);
  }
  const [size, isBinary] = typeof value === 'string' ? [sizeOf(value), value.includes('\0')] : [rawOf(value).length, rawOf(value).includes(0)];
  return Object.assign(formatted, { value, mode, isWhole, text, left, modes, chosen, size, isBinary });
}
