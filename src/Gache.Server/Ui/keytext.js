// Keys are bytes. The page names each by its percent-encoded form, in which every key has exactly one spelling.

import { application, token } from './api.js';
import { database, inDatabase } from './database.js';

const encoder = new TextEncoder();
const delimiters = /%2F|%3A/; // '/' and ':'

const hex = byte => byte.toString(16).padStart(2, '0');
const escapeMore = text => text.replace(/[!'()*]/g, char => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);

/** Returns the id of bytes, given as a string with a character for each. */
const idOfBytes = raw => raw.replace(/[^\w.~-]/g, char => `%${hex(char.charCodeAt(0)).toUpperCase()}`);

/** Returns the id of a key or value as JSON has it: a string, or {"base64":"…"}. */
export const idOf = json => (typeof json === 'string' ? escapeMore(encodeURIComponent(json.toWellFormed())) : idOfBytes(atob(json.base64)));

/** Returns the id of a part of an address. A person may have typed it with other escapes, or with none. */
export const idOfAddress = text => text.split(/%([\da-f]{2})/i)
  .map((part, at) => (at % 2 === 0 ? idOf(part) : idOfBytes(String.fromCharCode(parseInt(part, 16))))).join('');

/** Returns the bytes of an id. */
export function bytesOf(id) {
  return Uint8Array.from(id.match(/%..|[^%]/g) ?? [], part => (part[0] === '%' ? parseInt(part.slice(1), 16) : part.charCodeAt(0)));
}

/** Returns the key for a JSON body. */
export function jsonOf(id) {
  try {
    return decodeURIComponent(id);
  } catch {
    return { base64: btoa(Array.from(bytesOf(id), byte => String.fromCharCode(byte)).join('')) };
  }
}

const ofTexts = '\n\r\t\u200c\u200d'; // line ends, tabs, and characters that join letters
const joinerOrHidden = /((?<=[\p{Extended_Pictographic}\p{Emoji_Modifier}\ufe0f])\u200d(?=\p{Extended_Pictographic}))|[\p{Cc}\p{Cf}\u2028\u2029]/gu;
const codeOf = char => `\\u{${char.codePointAt(0).toString(16)}}`;

/** Makes characters visible that would hide or reorder others. Characters that join two emoji stay. On request all characters that normal texts need stay, too. */
export const visible = (text, isLong = false) => text.replace(joinerOrHidden, (char, joiner) => (joiner || (isLong && ofTexts.includes(char)) ? char : codeOf(char)));

/** Writes bytes that are not UTF-8. All but printable ASCII is written as \xff. */
export const bytesAsText = raw => Array.from(raw, byte => (byte >= 0x20 && byte < 0x7f && byte !== 0x5c ? String.fromCharCode(byte) : `\\x${hex(byte)}`)).join('');

/** Returns the key as people read it. Each key has its own name: unusual spaces and bytes that are not text are written as \u{a0} and \xff. */
export function nameOf(id) {
  const key = jsonOf(id);
  if (typeof key === 'string') return visible(key.replace(/^ | $|[^\P{Zs} ]|\\(?=u\{|x[0-9a-f]{2})/gu, codeOf));
  return bytesAsText(bytesOf(id));
}

/** Returns the id of a key that is written as nameOf does. */
export const idOfName = name => name.split(/(\\u\{(?:10)?[0-9a-f]{1,4}\}|\\u\{[0-9a-f]{5}\}|\\x[0-9a-f]{2})/).map((part, at) => {
  if (at % 2 === 0) return idOf(part);
  return part[1] === 'x' ? idOfBytes(String.fromCharCode(parseInt(part.slice(2), 16))) : idOf(String.fromCodePoint(parseInt(part.slice(3), 16)));
}).join('');

/** Returns the end of the folder that a key is in, counted after the prefix; -1 if the key is in none. */
export function folderEnd(id, prefix) {
  const at = id.slice(prefix.length).search(delimiters);
  return at < 0 ? -1 : prefix.length + at + 3;
}

/** Returns all folders that a prefix goes through. */
export function foldersOf(prefix) {
  const ends = [];
  for (let end = folderEnd(prefix, ''); end > 0; end = folderEnd(prefix, prefix.slice(0, end))) ends.push(prefix.slice(0, end));
  return ends;
}

/** Returns the part of a key after its last complete folder before the end of the prefix. */
export function shortName(id, prefix) {
  const folder = foldersOf(prefix).at(-1) ?? '';
  return nameOf(id.slice(folder.length) || id);
}

const LONGEST = 200; // characters of a value that a line for a terminal has
const escapes = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };
const escapeBytes = raw => Array.from(raw, byte => `\\x${hex(byte)}`).join('');

/** Quotes an argument for a shell. Invisible characters are written as in $'\n', which bash and zsh understand. */
function quote(text) {
  if (/^(?!~)[\w.:/%~-]+$/.test(text)) return text;
  if (!/[\p{Cc}\p{Cf}\u2028\u2029]/u.test(text)) return `'${text.replaceAll("'", String.raw`'\''`)}'`;
  return `$'${text.replace(/[\\'!\p{Cc}\p{Cf}\u2028\u2029]/gu, char => escapes[char] ?? escapeBytes(encoder.encode(char)))}'`;
}

/** Quotes a value; null if it is too long for a line, or has a byte 0, which no argument can have. */
function quoteValue(value) {
  if (typeof value === 'string') return value.length > LONGEST || value.includes('\0') ? null : quote(value);
  if (value.base64.length > LONGEST) return null;
  const raw = bytesOf(idOf(value));
  return raw.includes(0) ? null : `$'${escapeBytes(raw)}'`;
}

/** Returns this node's address as short as curl takes it. */
export const server = () => (location.protocol === 'http:' ? location.host : location.origin);

/** Returns the address of a key. Slashes and colons stay as they are, unless curl would take them for a relative path or for a folder. */
function urlOf(id, query = '') {
  const path = id.replaceAll('%3A', ':').replaceAll('%2F', '/');
  const isRelative = path.endsWith('/') || path.split('/').some(part => part === '.' || part === '..');
  return quote(`${server()}/key/${isRelative ? id : path}${query}${inDatabase(query ? '&' : '?')}`);
}

const MOST_BYTES = 2_048; // of a name over HTTP
const MOST_BYTES_OUTSIDE_0 = 2_039; // the prefix of another database counts, too
const fits = (id, most) => id.length <= most || (id.length <= 3 * most && bytesOf(id).length <= most);

/** Returns the beginning of a prefix that is short enough for a request. */
export const askablePrefix = id => (fits(id, MOST_BYTES_OUTSIDE_0) ? id : id.match(/%..|[^%]/g).slice(0, MOST_BYTES_OUTSIDE_0).join(''));

/** Returns true if a batch can name the key. */
export const fitsBatch = (id, db = database()) => db === 0 && id !== '' && fits(id, MOST_BYTES);

/** Returns true if a URL can name the key. */
export const hasUrl = (id, db = database()) =>
  !['', '.', '..'].includes(id) && !id.includes('%00') && fits(id, db ? MOST_BYTES_OUTSIDE_0 : MOST_BYTES);

/** Returns true if the key API can name the key, so that there are lines for curl. */
export const hasLines = id => hasUrl(id) || fitsBatch(id);

/** Returns the options with which curl logs in: the file that the user got, or a name whose password curl asks for. */
export function loginOf(rights) {
  const isPassword = rights?.token === 'requirepass' || rights?.token === 'application' || /^[^:]*:(?!gache_)/.test(token.value ?? '');
  const login = !rights?.token ? '' : isPassword ? `-u ${quote(rights.name)} ` : `-K ${quote(`${rights.name}.curl`)} `;
  return application ? `${login}-H ${quote(`Gache-Application: ${application}`)} ` : login;
}

/** Returns the line that sends a command about a key that no URL can name. */
function curlBatch(id, rights, op, more) {
  const json = JSON.stringify({ op, key: jsonOf(id), ...more });
  const plain = json.replace(/[\p{Cc}\p{Cf}\u2028\u2029]/gu, char => char.split('').map(unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`).join(''));
  return `curl ${loginOf(rights)}-L -d ${quote(plain)} ${server()}/batch`;
}

/** Returns the line that reads a key, into a file if curl would refuse to show the value in a terminal. */
export const curlRead = (id, rights, isBinary = false) => (hasUrl(id) ? `curl ${loginOf(rights)}-L ${isBinary ? '-o FILE ' : ''}${urlOf(id)}` : curlBatch(id, rights, 'get'));

/** Returns the line that reads the first page of a collection. */
export const curlReadItems = (id, rights) => (hasUrl(id) ? `curl ${loginOf(rights)}-L ${urlOf(id, '?format=json')}` : curlRead(id, rights));

/** Returns the line that changes a key, with its present value or with a file. A time to live is kept. Null if there is no such line. */
export function curlWrite(id, rights, value, expires, isDocument) {
  const argument = quoteValue(value);
  if (!hasUrl(id) && (argument === null || isDocument)) return null;
  if (!hasUrl(id)) return curlBatch(id, rights, 'set', { value, ...(expires ? { ttl: 'keep' } : {}) });
  const query = [isDocument && 'type=json', expires && 'ttl=keep'].filter(Boolean).join('&');
  return `curl ${loginOf(rights)}-L ${argument === null ? '-T FILE' : `--data-raw ${argument}`} ${urlOf(id, query && `?${query}`)}`;
}

/** Returns the line that removes a key. */
export const curlRemove = (id, rights) => (hasUrl(id) ? `curl ${loginOf(rights)}-L -X DELETE ${urlOf(id)}` : curlBatch(id, rights, 'delete'));

/** Returns the number of bytes of a text. */
export const sizeOf = text => encoder.encode(text).length;
