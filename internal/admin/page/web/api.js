// Questions and changes to the API that lies beside the page.

import { useEffect, useState } from './html.js';
import { held } from './hold.js';

/** An answer that is an error: what happened, and what to do. */
export class Problem extends Error {
  constructor(status, title, detail = '') {
    super(title);
    this.status = status;
    this.detail = detail;
  }
}

let signedOut = () => {};
/** Names a function that is called when the cluster wants to know who asks. */
export const onSignedOut = (f) => { signedOut = f; };

/** A member's ID loses its scheme, because a directory service refuses escaped slashes. @param {string | number} part */
const segment = (part) => encodeURIComponent(String(part).replace(/^tcp:\/\//, ''));

/** A path below api/v1 from parts and parameters; those without a value are left out. */
export function path(parts, params = {}) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    for (const v of [value].flat()) if (v !== undefined && v !== null && v !== '' && v !== false) query.append(name, v);
  }
  const text = query.toString();
  return [parts].flat().map(segment).join('/') + (text && `?${text}`);
}

const TIMEOUT = 20_000; // ms; a member waits only a few seconds for the others

/** @type {'password' | 'link' | 'none'} */
let login = 'password';
/** How an operator logs in at this address: with a password, with a link of `kzfast commandcenter`, or not at all. */
export const loginMethod = () => login;

/** The error for a console that does not respond, with what to do about it. */
export const unreachable = () => new Problem(0, 'No connection to the cluster.', login === 'link'
  ? 'If you use an SSH tunnel, check it. If the page does not come back, run “kzfast commandcenter” on a member’s host for a new link.'
  : 'Check your network. If this member is down, open the console of another one, or run “kzfast commandcenter” on a member’s host.');

/**
 * Sends a request, and throws a Problem unless it succeeds.
 * @param {string} where
 * @param {RequestInit} options
 */
async function request(where, options) {
  let r;
  try {
    const signal = AbortSignal.any([AbortSignal.timeout(TIMEOUT), options.signal].filter(Boolean));
    r = await fetch(`api/v1/${where}`, { credentials: 'same-origin', cache: 'no-store', ...options, signal });
  } catch (e) {
    if (e.name === 'AbortError') throw e;
    if (!options.method || where === 'login') throw unreachable();
    throw new Problem(0, 'No response from the cluster.', 'The change may or may not have been made. Check when the page has reconnected.');
  }
  if (r.ok || r.status === 401) login = r.headers.get('Kz-Login') ?? 'password';
  if (r.ok) return r;
  const said = await r.json().catch(() => ({}));
  if (r.status === 401 && where !== 'login') signedOut();
  const wait = r.headers.get('Retry-After');
  const problem = new Problem(r.status, said.title || `The member responded with status ${r.status}.`, said.detail);
  if (wait) problem.wait = Number(wait);
  throw problem;
}

/**
 * Reads an endpoint. A body that is cut off or times out is a Problem too.
 * @param {string} where
 * @param {AbortSignal} [signal]
 */
export async function ask(where, signal) {
  const r = await request(where, { signal });
  return r.json().catch((e) => { throw e.name === 'AbortError' && signal?.aborted ? e : unreachable(); });
}

/** Changes something. The header shows that a page of the cluster asks, not a foreign one. */
export async function change(method, where, body, signal) {
  const r = await request(where, {
    method,
    signal,
    headers: { 'X-Requested-With': 'kzfast', 'Content-Type': 'application/json' },
    body: body === undefined ? undefined : JSON.stringify(body),
  });
  return r.status === 204 ? {} : r.json().catch(() => ({}));
}

/** Saves a list as a file for spreadsheets. */
export async function download(where, name) {
  const r = await request(where, { headers: { Accept: 'text/csv' } });
  const link = Object.assign(document.createElement('a'), { href: URL.createObjectURL(await r.blob()), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

let offline = false;
/** @type {Set<() => void>} */
const restarts = new Set();

/**
 * Stops all polling while the connection is lost, and loads every answer again when it is back.
 * @param {boolean} now
 */
export function setOffline(now) {
  if (now === offline) return;
  offline = now;
  for (const restart of restarts) restart();
}

/**
 * The answer of a path, asked for again every so many seconds while somebody looks. The
 * last answer stays until the next one is there, also when the cluster does not answer.
 */
export function useAnswer(where, every = 0) {
  const [state, set] = useState({ data: null, error: null, from: null });
  const [again, setAgain] = useState(0);
  const reload = () => setAgain((n) => n + 1);
  useEffect(() => {
    restarts.add(reload);
    return () => restarts.delete(reload);
  }, []);
  useEffect(() => {
    if (!where) return undefined;
    if (offline) { // The answer to another path must not pass for this one.
      set((s) => (s.data && s.from === where ? s : { data: null, error: new Problem(0, 'This view cannot be loaded without a connection.'), from: where }));
      return undefined;
    }
    const stop = new AbortController();
    let timer, first = true;
    const load = async () => {
      if (first || (!document.hidden && !held())) {
        first = false;
        try {
          const data = await ask(where, stop.signal);
          set({ data, error: null, from: where, at: Date.now() });
        } catch (error) {
          if (stop.signal.aborted) return;
          set((s) => ({ ...(s.from === where ? s : { data: null }), error, from: where })); // Another path's answer must not pass for this one's.
        }
      }
      if (every && !stop.signal.aborted) timer = setTimeout(load, 1000 * every);
    };
    load();
    return () => { stop.abort(); clearTimeout(timer); };
  }, [where, every, again]);
  return { ...state, waiting: state.from !== where, reload };
}
