// The database whose keys the page shows. Redis clients have 16.

import { byId, el, show } from './dom.js';
import { t } from './text.js';

const COUNT = 16;

let chosen = 0;
let used = []; // the databases that have keys in this node's shard

/** Returns the number of the database. */
export const database = () => chosen;

/** Returns the parameter for a query, behind '?' or '&'. Database 0 needs none. */
export const inDatabase = mark => (chosen ? `${mark}db=${chosen}` : '');

/** Returns true if another database is known to have keys. */
export const hasOthers = () => used.some(one => one !== chosen);

/** Returns the address of the page that shows a prefix, and perhaps a key and a search. */
export const addressOf = (db, prefix, key, { pattern = '', type } = {}) => `#prefix=${prefix}${
  Object.entries({ db, match: encodeURIComponent(pattern.toWellFormed()), type })
    .map(([name, value]) => (value ? `&${name}=${value}` : '')).join('')}${typeof key === 'string' ? `&key=${key}` : ''}`;

/** Chooses the database. */
export function chooseDatabase(number) {
  chosen = number < COUNT ? number : 0;
  drawDatabases();
  byId('database').value = chosen;
}

/** Returns the databases that have keys outside of applications, by the node's metrics. */
export const databasesIn = metrics =>
  [...metrics.matchAll(/^gache_store_database_keys\{.*db="(\d+)".*\} [1-9]/gm)].map(match => Number(match[1]));

/** Notes which databases have keys. Returns true if that has changed. */
export function noteDatabases(numbers) {
  const before = used.join();
  used = numbers.toSorted((a, b) => a - b);
  drawDatabases();
  return used.join() !== before;
}

/** Draws the choice, and links to the other databases that have keys. */
export function drawDatabases() {
  show(byId('database'), Array.from({ length: COUNT }, (_, number) => el('option', null, `${number}`)));
  show(byId('databases'), hasOthers() && [t('databases.others'), used.filter(one => one !== chosen).map(one =>
    [' ', el('a', { href: addressOf(one, '') }, t('database.number', { n: one }))])]);
}
