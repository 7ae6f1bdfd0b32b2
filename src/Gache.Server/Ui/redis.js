// Runs Redis commands at /redis, with the page's login.

import { refusalOf, Refused, send } from './api.js';
import { bytes, t } from './text.js';

const MOST_BYTES = 16 << 20; // of an answer
const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

let sent = 0;

/** Returns how many commands this page has sent. The charts leave them out. */
export const ownCommands = () => sent;

/** Returns a reply for each command: a string, {base64}, a BigInt, null, {error}, or an array of these. */
export async function pipeline(db, commands, signal = AbortSignal.timeout(30_000)) {
  sent += commands.length + (db ? 1 : 0);
  const body = JSON.stringify(db ? [['SELECT', db], ...commands] : commands);
  const headers = { 'Content-Type': 'application/json', 'Upstash-Encoding': 'base64' };
  const answer = await send('/redis/pipeline', { method: 'POST', headers, body, signal });
  if (!answer.ok) throw await refusalOf(answer);
  const replies = JSON.parse(await textOf(answer), decode).map(reply => ('error' in reply ? reply : reply.result));
  const selected = db && replies.shift();
  return selected.error ? commands.map(() => selected) : replies;
}

/** Returns the reply to one command, which may write. */
export async function call(db, command, signal) {
  // A pipeline goes on after a refused SELECT, and the command would run in database 0.
  const [selected] = db ? await pipeline(0, [['SELECT', db]], signal) : [];
  return selected?.error ? selected : (await pipeline(db, [command], signal))[0];
}

/** Returns true if a command may succeed when it is sent again after this error. */
export const isTransient = error => /^(CLUSTERDOWN|TRYAGAIN|LOADING|NOTAPPLIED|BUSY) /.test(error ?? '');

/** Returns a reply, or throws its error as the HTTP API would describe it. */
export function checked(reply) {
  if (!reply?.error) return reply;
  const [code] = reply.error.split(' ');
  const outcome = /^(UNKNOWN )?ERR outcome unknown/.test(reply.error) ? 'unknown' : 'not-applied';
  const retryable = outcome === 'unknown' || isTransient(reply.error) || code === 'WRONGTYPE'; // the next read learns the new type
  throw new Refused(400, { code, detail: reply.error, outcome, retryable });
}

/** Returns the reply to one command, or throws its error. */
export const run = async (db, command) => checked(await call(db, command));

/** Turns a flat list of names and values into pairs. */
export const pairsOf = list => Array.from({ length: list.length / 2 }, (_, at) => [list[2 * at], list[2 * at + 1]]);

async function textOf(answer) {
  const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let text = ''; text.length <= MOST_BYTES;) {
    const { done, value } = await reader.read();
    if (done) return text;
    text += value;
  }
  await reader.cancel();
  throw new Refused(200, { code: 'too-large', retryable: false, detail: t('console.large', { size: bytes(MOST_BYTES) }) });
}

function decode(name, value, context) {
  if (typeof value === 'number') return BigInt(context?.source ?? value); // a Number would round it
  if (typeof value !== 'string' || name === 'error' || value === 'OK') return value;
  try {
    return utf8.decode(Uint8Array.from(atob(value), char => char.charCodeAt(0)));
  } catch {
    return { base64: value };
  }
}
