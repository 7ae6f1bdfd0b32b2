// Shows one view at a time. The address names it: #keys or #prefix=…, #search, #cluster, #console and #top.

import { database, inDatabase } from './database.js';
import { byId } from './dom.js';

/** Returns the address of the console, for the chosen database. */
export const consoleAddress = (db = database()) => `#console${db ? `&db=${db}` : ''}`;

/** Shows the view that the address names, or else the first one that the user may see. Some views have their own address. */
export function drawViews({ read, write, observe, app }, addresses) {
  const mayRead = read.length > 0;
  const allowed = {
    keys: mayRead, search: mayRead, cluster: observe, console: observe || mayRead || write.length > 0, top: observe || Boolean(app),
  };
  const [name] = location.hash.slice(1).split('&');
  const views = Object.keys(allowed).filter(view => allowed[view]);
  const shown = views.find(view => view === name) ?? views[0];
  for (const link of document.querySelectorAll('[data-view]')) {
    const { view } = link.dataset;
    byId(view).hidden = view !== shown;
    link.hidden = !allowed[view];
    link.ariaCurrent = view === shown ? 'page' : null;
    link.hash = addresses[view] ?? `#${view}${inDatabase('&')}`;
  }
}
