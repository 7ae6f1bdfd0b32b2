// Checks, indents and splits JSON as text. JSON.parse would round long integers, turn 1.0 into 1, and move members with numeric names.

/** The name of the type of JSON documents, as Redis's TYPE has it. */
export const DOCUMENT = 'ReJSON-RL';

const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^ \t\r\n{}[\],:"]+|"/g;
const STRING = /^"[^"\\\0-\x1f]*(?:\\(?:["\\/bfnrt]|u[\da-fA-F]{4})[^"\\\0-\x1f]*)*"$/;
const SCALAR = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;
const MOST_DEPTH = 128; // as in a document

const tokensOf = text => text.replace(/^\ufeff/, ' ').matchAll(TOKENS);
const opens = token => token === '{' || token === '[';
const closes = token => token === '}' || token === ']';

/** Returns the offset of the first token that is wrong or nested too deeply; -1 if the text is valid JSON. */
export function errorIn(text) {
  const tokens = tokensOf(text);
  let next = tokens.next().value;

  function take(wanted) {
    const fits = next !== undefined && (typeof wanted === 'string' ? next[0] === wanted : wanted.test(next[0]));
    if (fits) next = tokens.next().value;
    return fits;
  }

  function takeItems(end, takeItem) {
    if (take(end)) return true;
    do {
      if (!takeItem()) return false;
    } while (take(','));
    return take(end);
  }

  function takeValue(depth) {
    if (depth < MOST_DEPTH && take('{')) return takeItems('}', () => take(STRING) && take(':') && takeValue(depth + 1));
    if (depth < MOST_DEPTH && take('[')) return takeItems(']', () => takeValue(depth + 1));
    return take(STRING) || take(SCALAR);
  }

  return takeValue(0) && !next ? -1 : next?.index ?? text.length;
}

/** Returns true if the text is a valid object or array. */
export const isJson = text => /^\s*[[{]/.test(text) && errorIn(text) < 0;

/** Returns valid JSON without the spaces between its tokens. */
export const minified = text => Array.from(tokensOf(text), ([token]) => token).join('');

/** Returns the strings and the texts of the other scalars in a valid array, also from nested arrays. */
export const scalarsOf = text => Array.from(tokensOf(text), ([token]) => token)
  .filter(token => STRING.test(token) || SCALAR.test(token)).map(token => (token[0] === '"' ? JSON.parse(token) : token));

/** Returns valid JSON with a line for each member and element. */
export function indented(text) {
  let made = '';
  let line = '\n';
  let before = '';
  for (const [token] of tokensOf(text)) {
    if (closes(token)) line = line.slice(0, -2);
    if (opens(before) ? !closes(token) : closes(token) || before === ',') made += line;
    made += token === ':' ? ': ' : token;
    if (opens(token)) line += '  ';
    before = token;
  }
  return made;
}

/** Returns the texts of a minified object's members, by name. */
export function membersOf(text) {
  const members = new Map();
  let [depth, name, start] = [0, null, 0];
  for (const { 0: token, index } of tokensOf(text)) {
    if (depth === 1 && (token === ',' || token === '}')) {
      if (name !== null) members.set(name, text.slice(start, index));
      name = null;
    } else if (depth === 1 && name === null) {
      [name, start] = [JSON.parse(token), index + token.length + 1];
    }
    if (opens(token)) depth++;
    if (closes(token)) depth--;
  }
  return members;
}
