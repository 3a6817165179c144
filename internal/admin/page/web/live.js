// What the cluster tells once a second, and whether it still does.

import { useEffect, useState } from './html.js';
import { Problem, ask, change, onSignedOut, path, setOffline, unreachable } from './api.js';
import { held, onHold } from './hold.js';
import { FIGURES, History, RANGES } from './history.js';

const PATIENCE = 4000; // ms without news until the connection counts as cut
const KEPT = 1000; // events and refusals
const SMOOTH = 3; // seconds that rates are the mean of

/** Everything that pages show of the present. Only this module writes it. */
export const live = {
  operator: undefined, // null: nobody has logged in
  link: 'connecting', // open, cut, paused
  updated: 0, // when the data that the pages show arrived
  trouble: null, // why there is no connection
  cluster: null,
  now: new Map(), // by member: figures and rates
  history: new History(RANGES[1], Date.now()),
  events: [], // newest first
  refusals: [],
};

const listeners = new Set();
let stream = null, retry = null, tries = 0;
let quietSince = 0; // when the stream was opened, or last had a message
let isDiagnosing = false;
const samples = new Map(); // by member: its last figures, to see how fast totals grow

function tell() { for (const f of listeners) f(); }
onHold(tell);

/** Draws a component again with every news, or only when what it picks has changed. */
export function useLive(pick) {
  const [, set] = useState(0);
  useEffect(() => {
    let last = pick?.(live);
    const f = () => {
      const now = pick?.(live);
      if (!pick || now !== last) set((n) => n + 1);
      last = now;
    };
    listeners.add(f);
    f();
    return () => listeners.delete(f);
  }, []);
  return pick ? pick(live) : live;
}

export const isConnected = () => live.link === 'open';
/** Whether the pages show the past: there is no connection, or selected text has held back the updates. */
export const isStale = () => !isConnected() || (held() && Date.now() - live.updated > PATIENCE);
/** Whether the pages offer actions. */
export const mayChange = () => isConnected() && live.operator?.role === 'administrator';

// ---- who is looking

onSignedOut(() => {
  if (live.operator === null) return;
  signOut();
});

function signOut() {
  close();
  Object.assign(live, { operator: null, link: 'connecting' });
  setOffline(false);
  tell();
}

export async function start() {
  try {
    live.operator = await ask('me');
    live.trouble = null;
    open();
  } catch (e) {
    if (e.status !== 401) {
      live.trouble = e;
      setTimeout(start, 2000);
    }
  }
  tell();
}

export async function login(user, password) {
  live.operator = await change('POST', 'login', { user, password });
  live.trouble = null;
  open();
  tell();
}

/** Ends the login. It throws unless a member has confirmed that, since the cookie is valid until then. */
export async function logout() {
  try {
    await change('POST', 'logout', undefined, AbortSignal.timeout(2 * PATIENCE));
  } catch (e) {
    throw new Problem(e.status, 'The logout failed, so you may still be logged in.', 'Try again when the page has reconnected.');
  }
  signOut();
}

// ---- the stream

function open() {
  close();
  if (document.hidden) return;
  const s = stream = new EventSource('api/v1/stream');
  const on = (kind, take) => s.addEventListener(kind, (e) => {
    if (s !== stream) return;
    quietSince = Date.now();
    take(JSON.parse(e.data));
  });
  on('cluster', (c) => {
    if (!isConnected()) back();
    if (!held()) takeCluster(c);
    tell();
  });
  on('events', (list) => { live.events = merge(live.events, list); });
  on('refusals', (list) => { live.refusals = merge(live.refusals, list); });
  s.onerror = () => { if (s === stream) lost(); };
  quietSince = Date.now();
}

function close() {
  stream?.close();
  stream = null;
  clearTimeout(retry);
}

// back fills what was missed while there was no connection.
function back() {
  live.link = 'open';
  live.trouble = null;
  setOffline(false);
  tries = 0;
  samples.clear();
  show(live.history.range);
  for (const kind of ['events', 'refusals']) {
    ask(kind).then((a) => { live[kind] = merge(live[kind], a.items ?? []); tell(); }, () => {});
  }
}

// lost opens the stream again, which the browser would not do after an error response.
function lost() {
  close();
  live.link = 'cut';
  live.trouble ??= unreachable();
  setOffline(true);
  tell();
  const pause = Math.min(5000, 250 * 2 ** tries++) * (0.75 + Math.random() / 2);
  retry = setTimeout(() => {
    open();
    diagnose();
  }, pause);
}

// diagnose finds out why the stream fails, which EventSource does not say. The login may have ended, or no member runs.
async function diagnose() {
  if (isDiagnosing) return;
  isDiagnosing = true;
  const problem = await ask('me').then(() => null, (e) => e);
  isDiagnosing = false;
  if (live.link !== 'cut') return;
  live.trouble = problem ?? new Problem(0, 'The member responds, but its updates do not arrive.');
  tell();
}

setInterval(() => { if (stream && Date.now() - quietSince > PATIENCE) lost(); }, 1000);

document.addEventListener('visibilitychange', () => {
  if (!live.operator) return;
  if (document.hidden) {
    close();
    if (live.link !== 'cut') live.link = 'paused';
  } else {
    tries = 0;
    open();
  }
  tell();
});

// ---- figures

const rates = {
  opened: 'openedTotal', requests: 'requestsTotal', redirects: 'redirectsTotal', refused: 'refusedTotal',
  bytesIn: 'bytesInTotal', bytesOut: 'bytesOutTotal', messagesIn: 'messagesInTotal', messagesOut: 'messagesOutTotal',
  newSessions: 'newSessionsTotal', serverErrors: 'serverErrorsTotal',
};

function takeCluster(c) {
  c.members = [...(c.members ?? [])].sort((a, b) => nameOf(a).localeCompare(nameOf(b), 'en', { numeric: true }));
  c.alarms = together(c.alarms ?? [], new Set(c.members.map((m) => m.id)));
  live.now = new Map(c.members.map((m) => [m.id, present(m, c.at)]));
  live.cluster = c;
  live.updated = Date.now();
  for (const m of c.members) colourOf(m.id); // in the order of their names
  live.history.add(Date.now(), live.now);
}

const SEVERITIES = ['critical', 'warning', 'info'];

// together makes one alarm of those that several members raise for the same reason, and
// puts the worst first. One about a member is shown with that member, not with its witness.
// The subject of an alarm for a local backend ends in " of MEMBER", and its text may have that member's numbers.
function together(alarms, ids) {
  const groups = Object.values(Object.groupBy(alarms, (a) => [a.severity, a.name, a.about?.replace(` of ${a.member}`, '')].join('\n')));
  return groups.map((of) => ({ ...of[0], each: of, since: of.map((a) => a.since).sort()[0], members: ids.has(of[0].about) ? [of[0].about] : of.map((a) => a.member).filter(Boolean) }))
    .sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) || ids.has(b.about) - ids.has(a.about) || Date.parse(b.since) - Date.parse(a.since));
}

// present has the figures of a member, and how fast those grow that only ever grow. Its own
// clock says when they were read: other members pass them on later.
function present(m, told) {
  const now = Object.fromEntries(FIGURES.map((f) => [f, m.figures?.[f] ?? null]));
  if (!m.figures) return now;
  const at = Date.parse(m.process?.time ?? told);
  let list = samples.get(m.id) ?? [];
  if (list.at(-1)?.instance !== m.instance || list.at(-1)?.version !== m.version) list = [];
  if (!(list.at(-1)?.at >= at)) list.push({ at, instance: m.instance, version: m.version, figures: m.figures });
  while (list.length > 2 && at - list[0].at > 1000 * SMOOTH) list.shift();
  samples.set(m.id, list);
  const first = list[0], last = list.at(-1), seconds = (last.at - first.at) / 1000;
  for (const [name, total] of Object.entries(rates)) {
    now[name] = seconds > 0.5 ? Math.max(0, last.figures[total] - first.figures[total]) / seconds : live.history.recent(name, m.id);
  }
  return now;
}

let loading = null; // the history that was asked for last; a slower, earlier one must not replace it

/** Loads the history of a range, and shows it from then on. */
export async function show(range) {
  const history = loading = new History(range, Date.now());
  try {
    const answer = await ask(path('timeseries', { figure: FIGURES.join(','), range: range.seconds }));
    if (history !== loading) return undefined;
    history.load(answer.items ?? []);
    if (!live.history.loaded && range === RANGES[1] && history.known() < 60) return show(RANGES[0]); // the members are young
  } catch (e) {
    if (!(e instanceof Problem)) throw e;
    if (history !== loading || live.history.range === range) return; // what is there is better than nothing
  }
  history.loaded = true;
  live.history = history;
  tell();
  return undefined;
}

/** The sum of a figure, or of several, over all members. */
export function total(...figures) {
  let sum = null;
  for (const now of live.now.values()) for (const f of figures) if (now[f] !== null) sum = (sum ?? 0) + now[f];
  return sum;
}

export function worst(figure) {
  const known = [...live.now.values()].map((n) => n[figure]).filter((v) => v !== null);
  return known.length ? Math.max(...known) : null;
}

// ---- lists that grow

const mark = (e) => `${e.member} ${e.seq} ${e.at}`;

function merge(list, more) {
  const seen = new Map(list.map((e) => [mark(e), e]));
  for (const e of more) seen.set(mark(e), e);
  return [...seen.values()].sort((a, b) => Date.parse(b.at) - Date.parse(a.at)).slice(0, KEPT);
}

// ---- members

/** The name of a member; one that has told none is known by its address. */
export const nameOf = (m) => (m.name || m.id).replace(/^tcp:\/\//, '');
export const memberOf = (id) => live.cluster?.members.find((m) => m.id === id || m.name === id);
/** A member's state; one whose connection is lost may be dead, and the cluster does not know yet. */
export const stateOf = (m) => (m.paused ? 'paused' : m.silent && !m.linked && m.state !== 'failed' ? 'ejected' : m.state);
/**
 * How a service does: its state, that of its member if that is leaving, and if it takes clients how well.
 * @param {{ state: string, member: string, health?: string }} s
 * @returns {string}
 */
export function conditionOf(s) {
  if (s.state !== 'up') return s.state;
  const member = memberOf(s.member)?.state;
  return member === 'draining' || member === 'stopping' ? member : s.health || s.state;
}

const colours = new Map();
/** The colour of a member, the same on all pages for as long as the page is open. */
export function colourOf(id) {
  id = memberOf(id)?.id ?? id;
  if (!colours.has(id)) colours.set(id, colours.size);
  const n = colours.get(id);
  return n < 8 ? `var(--m${n})` : `hsl(${(n * 137.5) % 360} 60% 55%)`;
}
