// The console. Only its own form and its own button run a command. The address never writes into its line.

import { application } from './api.js';
import { database } from './database.js';
import { byId, el, show } from './dom.js';
import { visible } from './keytext.js';
import { call, pairsOf, pipeline } from './redis.js';
import { argumentsOf, lineOf, replyText } from './replytext.js';
import { t } from './text.js';
import { consoleAddress } from './views.js';

const HISTORY = 'gache-history';
const KEPT = 100; // lines of the history, and replies on the page
const NAMES = 12; // that are offered

/** The commands that ask first, each with its reason. The node derives them from its command table. */
const dangers = new Map(byId('console').dataset.dangers.split(' ').map(entry => entry.split('=')));
// A mistyped subcommand may have one, too.
const mayHavePassword = /^(AUTH|HELLO|MIGRATE|ACL SETUSER|CONFIG SET|(ACL|CONFIG)(?! (GET|GETUSER|DELUSER|LIST|USERS|WHOAMI|CAT|LOG) )) /;
const isReport = /^(INFO|CLIENT (LIST|INFO)|CLUSTER (INFO|NODES)) /;
const isTransaction = /^(MULTI|EXEC|DISCARD|WATCH|UNWATCH) /;
const isEndless = /^([PS]?SUBSCRIBE|MONITOR) /;

const input = byId('line');
let history = JSON.parse(sessionStorage.getItem(HISTORY)) ?? { user: null, lines: [] };
let back = 0; // how many lines the arrows have gone back
let draft = '';
let docs = null; // the syntax and the summary, by name
let question = null; // the command that waits for a yes
let running = null;
let fault = '';

/** Forgets the lines and replies of another user. */
export function enterConsole(user) {
  if (user === history.user) return;
  running?.abort();
  [history, back, question, input.value] = [{ user, lines: [] }, 0, null, ''];
  sessionStorage.removeItem(HISTORY);
  show(byId('replies'));
}

/** Writes a command into the line, for the user to change and run. */
export function prepare(command) {
  [input.value, back] = [lineOf(command), 0];
  edited();
  input.focus();
}

async function readDocs() {
  if (docs) return;
  const [reply] = await pipeline(0, [['COMMAND', 'DOCS']]).catch(() => []);
  if (!Array.isArray(reply)) return;
  const fieldsOf = list => Object.fromEntries(pairsOf(list));
  docs = new Map(pairsOf(reply).map(([name, list]) => {
    const { summary, arguments: parts = [] } = fieldsOf(list);
    return [name.toUpperCase(), { summary, syntax: parts.map(part => fieldsOf(part).name).join(' ') }];
  }));
  drawConsole();
}

function submit() {
  const line = input.value.trim();
  if (!line || running) return;
  const words = argumentsOf(line);
  const start = `${words?.[0]} ${words?.[1] ?? ''} `.toUpperCase();
  fault = !words ? 'console.quotes' : isEndless.test(start) ? 'console.endless' : isTransaction.test(start) ? 'console.multi' : '';
  if (fault) return;
  const [name, subcommand] = start.split(' ');
  const command = { line, words, start, db: database(), danger: dangers.get(`${name}|${subcommand}`) ?? dangers.get(name) };
  if (command.danger) question = command;
  else run(command);
}

async function run({ line, words, start, db }) {
  const secret = mayHavePassword.exec(start);
  if (!secret) remember(line);
  [input.value, back, question, running] = ['', 0, null, new AbortController()];
  const output = el('samp', null, '…');
  const replies = byId('replies');
  replies.append(el('div', null, el('b', null, `${t('database.short', { n: db })}> ${secret ? `${secret[0]}…` : visible(line)}`), output));
  if (replies.children.length > KEPT) replies.firstChild.remove();
  replies.scrollTop = replies.scrollHeight;
  let reply;
  try {
    reply = await call(db, words, running.signal);
  } catch (error) {
    reply = { error: error.problem?.detail ?? t('console.unknown') };
  }
  running = null;
  output.textContent = replyText(reply, isReport.test(start));
  output.className = reply?.error ? 'bad' : '';
  if (start.startsWith('SELECT ') && reply === 'OK') location.hash = consoleAddress(Number(words[1]));
  drawConsole();
  replies.scrollTop = replies.scrollHeight;
  if (document.activeElement === input) byId('hint').scrollIntoView({ block: 'nearest' });
}

function remember(line) {
  history.lines = [...history.lines.filter(one => one !== line), line].slice(-KEPT);
  sessionStorage.setItem(HISTORY, JSON.stringify({ ...history, lines: history.lines.filter(one => one.length < 10_000) })); // it has a quota
}

function hint() {
  if (fault) return el('span', { class: 'bad' }, t(fault));
  const name = input.value.trim().split(/\s/)[0].toUpperCase();
  const known = docs?.get(name);
  if (known) return [el('code', null, `${name} ${known.syntax}`), ' ', el('span', { lang: 'en' }, known.summary.replaceAll('`', ''))];
  const names = name && docs ? [...docs.keys()].filter(one => one.startsWith(name)).sort() : [];
  return names.length > 0 ? el('code', null, names.slice(0, NAMES).join(' '), names.length > NAMES && ' …') : t('console.help');
}

/** Draws all but the replies. */
export function drawConsole() {
  if (question?.db !== database()) question = null; // the prompt must show where it would run
  const button = (id, text) => el('button', { type: 'button', id }, text);
  show(byId('prompt'), application && `${application} `, `${t('database.short', { n: database() })}>`);
  show(byId('hint'), running ? button('abort', t('stop')) : hint());
  show(byId('question'), question && [
    el('p', null, el('code', null, visible(question.line)), ' ', t(`danger.${question.danger}`)),
    button('cancel', t('cancel')), button('confirm', t('console.confirm'))]);
}

function edited() {
  [question, fault] = [null, ''];
  drawConsole();
}

input.addEventListener('focus', readDocs);
input.addEventListener('input', edited);

// The browser would join the lines, so that the next command became arguments of the first.
input.addEventListener('paste', event => {
  if (!/[\r\n]/.test(event.clipboardData.getData('text').trim())) return;
  event.preventDefault();
  fault = 'console.lines';
  drawConsole();
});

// The Enter that prepared a command may still be held down.
input.addEventListener('keydown', event => event.key === 'Enter' && event.repeat && event.preventDefault());

input.addEventListener('keydown', event => {
  const to = back + { ArrowUp: 1, ArrowDown: -1 }[event.key];
  if (event.isComposing || !(to >= 0 && to <= history.lines.length)) return;
  event.preventDefault();
  if (back === 0) draft = input.value;
  [back, input.value] = [to, to === 0 ? draft : history.lines.at(-to)];
  edited();
});

input.form.addEventListener('submit', event => {
  event.preventDefault();
  submit();
  drawConsole();
  byId('cancel')?.focus(); // a second Enter must not say yes
});

byId('console').addEventListener('click', ({ target: { id } }) => {
  if (id === 'confirm') run(question);
  else if (id === 'abort') running.abort();
  else if (id !== 'cancel') return;
  edited();
  input.focus();
});
