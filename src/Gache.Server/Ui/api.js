// Asks the node that served the page. It never asks another node: that would be another origin.

const TOKEN = 'gache-token';
const counted = { requests: 0 };

/**
 * The application that an administrator has chosen, or null. It is in the query, so another choice loads the page again.
 * No answer, edit or timer can therefore outlive it, and reach the keys of another application.
 */
export const application = new URLSearchParams(location.search).get('app') || null;

const OF_KEYS = /^\/(key|batch|watch|redis|top)/;

/** True once the node has said that it needs a login. */
let hasLogins = false;

/** The token or NAME:PASSWORD, which lives as long as this tab. */
export const token = {
  get value() { return sessionStorage.getItem(TOKEN); },
  set value(text) { text ? sessionStorage.setItem(TOKEN, text) : sessionStorage.removeItem(TOKEN); },
};

/** Returns the header for a login. Only Basic can carry a name, and any character. */
const authorizationOf = login => (login.includes(':') ? `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(login)))}` : `Bearer ${login}`);

/** How many requests this page has sent. The charts leave them out. */
export const ownRequests = () => counted.requests;

/** An answer that is an error, with the problem document if there is one. */
export class Refused extends Error {
  constructor(status, problem) {
    super(problem?.detail ?? `HTTP ${status}`);
    this.status = status;
    this.code = problem?.code ?? '';
    this.problem = problem;
  }
}

/** Returns true if the node would refuse the same request again. It logs such refusals, so only the user repeats them. */
export const isFinal = error => error.status < 500 && error.problem?.retryable === false;

/** Sends a request and returns the response, whatever its status is. */
export function send(path, { method = 'GET', headers = {}, body, signal } = {}) {
  counted.requests++;
  const login = token.value ? { Authorization: authorizationOf(token.value) } : {};
  const scope = application && OF_KEYS.test(path) ? { 'Gache-Application': encodeURIComponent(application) } : {};
  // Without credentials the browser does not open its own dialog for a login.
  const credentials = hasLogins ? 'omit' : 'same-origin';
  return fetch(path, { method, headers: { ...headers, ...login, ...scope }, body, signal, credentials, cache: 'no-store', redirect: 'manual' });
}

/** Sends a request and returns the response if it is a success. */
export async function ask(path, options = {}, milliseconds = 10_000) {
  const limit = AbortSignal.timeout(milliseconds);
  const signal = options.signal ? AbortSignal.any([options.signal, limit]) : limit;
  const response = await send(path, { ...options, signal });
  if (response.ok) return response;
  throw await refusalOf(response);
}

/** Returns the error in a response. */
export async function refusalOf(response) {
  if (response.type === 'opaqueredirect') return new Refused(307, null);
  const text = await response.text().catch(() => '');
  try {
    return new Refused(response.status, JSON.parse(text));
  } catch {
    return new Refused(response.status, null);
  }
}

/** Returns the user's name and rights, and in 'told' the node's own words. On a node without logins everybody may do everything. */
export async function askRights() {
  try {
    const told = await (await ask('/access/me', {}, 30_000)).text();
    const me = JSON.parse(told);
    hasLogins = true;
    return { ...me, told, read: me.admin ? [''] : me.read ?? [], write: me.admin ? [''] : me.write ?? [], observe: me.observe || me.admin };
  } catch (error) {
    if (error.code === 'path-unknown') return { isOpen: true, read: [''], write: [''], observe: true };
    hasLogins ||= error.status === 401;
    throw error;
  }
}
