// Open sessions: sorted, filtered and paged by the cluster, so that any number will do.

import { html, useEffect, useRef, useState } from '../html.js';
import { Ago, Answer, Card, Empty, Head, Member, Table } from '../parts.js';
import { confirmAction } from '../action.js';
import { download, path, useAnswer } from '../api.js';
import { act } from '../dialog.js';
import { CLOSED_FIELDS, FIELDS, needsValue, read, say, wordOf, write } from '../filter.js';
import { bytes, clock, count, list, many } from '../format.js';
import { live, mayChange, memberOf, nameOf } from '../live.js';
import { go, to } from '../route.js';

const ROWS = 50;
const START = 'age'; // newest first
const keyOf = (s) => `${s.member} ${s.id}`;
const memberName = (id) => nameOf(memberOf(id) ?? { id });

export function Sessions({ route }) {
  const filters = route.query.getAll('filter'), sort = route.query.get('sort') || START, cursor = route.query.get('cursor') ?? '';
  const [chosen, choose] = useState(new Map());
  const [steps, setSteps] = useState(0); // pages that the back button leads through
  const question = JSON.stringify([filters, sort]);
  const answer = useAnswer(path('sessions', { filter: filters, sort, limit: ROWS, cursor }), chosen.size ? 0 : 5);
  useEffect(() => { choose(new Map()); }, [question]);
  useEffect(() => { if (!cursor) setSteps(0); }, [cursor]);
  const show = (changes) => go(to('sessions', { filter: filters, sort: sort === START ? '' : sort, ...changes }));
  const change = mayChange();

  const columns = (rows) => [
    change && { name: 'Select', quiet: true, kind: 'pick', head: html`<${All} rows=${rows} chosen=${chosen} choose=${choose} />`, show: (s) => html`
      <input type="checkbox" aria-label=${`Select the session of ${who(s)}`} checked=${chosen.has(keyOf(s))} onChange=${() => choose((c) => toggled(c, s))} />` },
    { id: 'user', name: 'User', by: true, kind: 'title', show: (s) => (s.user ? html`<a href=${to('sessions', { filter: `user=${s.user}` })}>${s.user}</a>` : html`<a href=${to('sessions', { filter: '!user' })} title="The client has not logged in"><small>not set</small></a>`) },
    { id: 'client', name: 'Client', by: true, kind: 'client', show: (s) => html`<code>${s.client}</code>` },
    { id: 'service', name: 'Service', by: true, show: (s) => html`<a href=${to(['services', s.service])}>${s.service}</a>` },
    { id: 'member', name: 'Member', by: true, show: (s) => html`<${Member} id=${s.member} />` },
    { id: 'transport', name: 'Transport', by: true, show: (s) => html`${FIELDS.transport.values[s.transport] ?? s.transport}${s.balanced && html` <small title="A balancer sent the client to this member">balanced</small>`}` },
    { id: 'age', name: 'Age', num: true, by: true, show: (s) => html`<${Ago} at=${s.opened} words="" />` },
    rows.some((s) => s.active) && { id: 'idle', name: 'Idle time', num: true, by: true, show: (s) => html`<${Ago} at=${s.active} words="" />` },
    rows.some((s) => s.absentSince) && { id: 'absent', name: 'Absent for', num: true, by: true, show: (s) => s.absentSince && html`<${Ago} at=${s.absentSince} words="" />` },
    { id: 'bytesIn', name: 'Bytes in', num: true, by: true, show: (s) => html`<span title=${many(s.messagesIn, 'message')}>${bytes(s.bytesIn)}</span>` },
    { id: 'bytesOut', name: 'Bytes out', num: true, by: true, show: (s) => html`<span title=${many(s.messagesOut, 'message')}>${bytes(s.bytesOut)}</span>` },
    change && { name: 'Close', quiet: true, kind: 'actions', head: html`<span class="hidden">Close</span>`, show: (s) => (s.closing ? html`<small>closing</small>` : html`
      <button type="button" class="quiet risky" data-test="close-session" aria-label=${`Close the session of ${who(s)}`} onClick=${() => closeOne(s, answer.reload)}>Close</button>`) },
  ];

  return html`
    <${Head} title="Sessions" note=${answer.data ? html`<span data-test="matched">${filters.length ? `${count(answer.data.matched)} of ${many(answer.data.total, 'session')} match` : many(answer.data.total, 'open session')}</span>${answer.data.missing && ' on the members that responded'} · as of ${clock(answer.at)}` : ' '}>
      <button type="button" class="quiet" data-test="closed" onClick=${() => go(to(['sessions', 'closed'], { filter: filters.filter((f) => read(f)?.field in CLOSED_FIELDS) }))}>Recently closed</button>
      <button type="button" class="quiet" data-test="csv" onClick=${() => act(() => download(path('sessions', { filter: filters, sort, limit: 1000 }), 'sessions.csv'))} title="The first 1,000 in this order, for a spreadsheet">Save as CSV</button>
      <button type="button" class="quiet" data-test="refresh" onClick=${answer.reload}>Refresh</button>
      ${change && answer.data?.matched > 0 && html`<button type="button" class="quiet risky" data-test="close-all" onClick=${() => closeMatching(filters, answer.reload)}>Close ${filters.length ? 'all that match' : 'all'}</button>`}
    <//>
    <${Card}>
      <${Filters} filters=${filters} set=${(f) => show({ filter: f })} />
      <${Answer} of=${answer}>${(page) => html`
        ${page.items.length ? html`<div class=${answer.waiting ? 'stale' : ''}><${Table} label="Sessions" test="sessions" rows=${page.items} keyOf=${keyOf} columns=${columns(page.items)} sort=${sort}
            tone=${(s) => (chosen.has(keyOf(s)) ? 'chosen' : '')} onSort=${(s) => show({ sort: s })} /></div>`
          : html`<${Empty}>${filters.length ? html`No open session matches. <a href="#/sessions">Show all</a>` : page.missing ? 'No open sessions on the members that responded.' : 'No open sessions.'}<//>`}
        <nav class="pages" aria-label="Pages">
          ${cursor && html`<button type="button" class="quiet" data-test="previous" onClick=${() => { if (steps) { setSteps(steps - 1); history.back(); } else show({}); }}>${steps ? 'Previous' : 'First page'}</button>`}
          ${page.next && html`<button type="button" class="quiet" data-test="next" onClick=${() => { setSteps(steps + 1); show({ cursor: page.next }); }}>Next ${ROWS}</button>`}
        </nav>`}<//>
    <//>
    ${change && chosen.size > 0 && html`<div class="chosenbar" role="region" aria-label="Selected sessions">
      <b>${many(chosen.size, 'session')} selected</b>
      <button type="button" class="quiet" onClick=${() => choose(new Map())}>Clear</button>
      <button type="button" class="danger" data-test="close-chosen" onClick=${() => closeChosen([...chosen.values()], () => { choose(new Map()); answer.reload(); })}>Close them</button></div>`}`;
}

const who = (s) => s.user || s.client;

function toggled(chosen, s) {
  const next = new Map(chosen);
  if (!next.delete(keyOf(s))) next.set(keyOf(s), s);
  return next;
}

function All({ rows, chosen, choose }) {
  const box = useRef(), n = rows.filter((s) => chosen.has(keyOf(s))).length;
  useEffect(() => { box.current.indeterminate = n > 0 && n < rows.length; });
  return html`<input ref=${box} type="checkbox" aria-label="Select all on this page" checked=${n > 0 && n === rows.length}
    onChange=${() => choose((c) => (n === rows.length ? new Map() : new Map([...c, ...rows.map((s) => [keyOf(s), s])])))} />`;
}

// ---- closing

/**
 * A filter that excludes later sessions, which could have the same IDs after a restart. An upgrade in place can shift
 * the time of opening by a fraction of a second.
 * @param {{opened: string}[]} sessions
 */
const notNewerThan = (sessions) => `opened<=${new Date(Math.max(...sessions.map((s) => Date.parse(s.opened))) + 1000).toISOString()}`;

const closeOne = (s, reload) => confirmAction({
  title: `Close the session of ${who(s)}?`,
  button: 'Close session',
  danger: true,
  choices: () => html`<p>The client at <code>${s.client}</code>, at <b>${s.service}</b> on <b>${memberName(s.member)}</b>.</p>`,
  request: () => ({ method: 'DELETE', where: path(['sessions', s.member, s.id], { filter: notNewerThan([s]) }) }),
  after: reload,
});

function closeChosen(sessions, after) {
  const ids = {};
  for (const s of sessions) (ids[s.member] ??= []).push(s.id);
  confirmAction({
    title: `Close ${many(sessions.length, 'session')}?`,
    button: sessions.length === 1 ? 'Close session' : 'Close them',
    danger: true,
    choices: () => html`<p>The ${sessions.length === 1 ? 'session' : 'sessions'} of ${list([...new Set(sessions.map(who))].slice(0, 5))}${sessions.length > 5 && ' and others'}.</p>`,
    request: () => ({ where: 'sessions/close', body: { ids, filter: [notNewerThan(sessions)] } }),
    after,
  });
}

// closeMatching closes at most as many sessions as the preview has counted, and none that has opened since.
const closeMatching = (filter, reload) => confirmAction({
  title: 'Close all that match?',
  button: 'Close all',
  danger: true,
  choices: () => filter.length > 0 && html`<p>All sessions with</p><ul>${filter.map((f) => html`<li key=${f}>${say(f, memberName)}</li>`)}</ul>`,
  request: ({ preview }, previewed) => ({
    where: path(['sessions', 'close'], { minAge: previewed && `${Math.max(0, Date.now() - preview.askedAt)}ms` }),
    body: { filter, max: previewed?.count },
  }),
  ready: (previewed) => previewed?.count > 0,
  after: reload,
});

// ---- filters

/**
 * The form that adds a filter, and the filters in effect.
 * @param {{filters: string[], set: (filters: string[]) => void, fields?: typeof FIELDS}} props
 */
export function Filters({ filters, set, fields = FIELDS }) {
  const [next, setNext] = useState({ field: 'user', op: '~', value: '' });
  const field = fields[next.field];
  const add = (e) => {
    e.preventDefault();
    if (needsValue(next.op) && !next.value) return;
    set([...filters.filter((f) => f !== write(next)), write(next)]);
    setNext({ ...next, value: '' });
  };
  const choose = (name) => setNext({ field: name, op: fields[name].ops.includes(next.op) ? next.op : fields[name].ops[0], value: firstValue(fields, name) });
  const input = { 'aria-label': 'Value', value: next.value, onInput: (e) => setNext({ ...next, value: e.target.value }), 'data-test': 'filter-value' };
  const values = next.field === 'member' ? Object.fromEntries(live.cluster.members.map((m) => [m.id, nameOf(m)])) : field.values;
  return html`
    <form class="filters" onSubmit=${add} aria-label="Filter" data-test="filter">
      <select aria-label="Field" value=${next.field} data-test="filter-field" onChange=${(e) => choose(e.target.value)}>
        ${Object.entries(fields).map(([id, f]) => html`<option key=${id} value=${id}>${f.name}</option>`)}</select>
      <select aria-label="Condition" value=${next.op} data-test="filter-op" onChange=${(e) => setNext({ ...next, op: e.target.value })}>
        ${field.ops.map((op) => html`<option key=${op} value=${op}>${wordOf(op, next.field)}</option>`)}</select>
      ${needsValue(next.op) && (values
        ? html`<select ...${input} onChange=${input.onInput}>${Object.entries(values).map(([v, name]) => html`<option key=${v} value=${v}>${name}</option>`)}</select>`
        : html`<input type="text" ...${input} placeholder=${field.hint ?? ''} autocomplete="off" spellcheck=${false} />`)}
      <button type="submit" data-test="filter-add">Add filter</button>
    </form>
    ${filters.length > 0 && html`<ul class="chips" aria-label="Filters in effect">${filters.map((f) => html`
      <li key=${f}><span title=${`On the command line: ${f}`}>${say(f, memberName)}</span>
        <button type="button" aria-label=${`Remove: ${say(f, memberName)}`} onClick=${() => set(filters.filter((x) => x !== f))}>×</button></li>`)}
      <li class="bare"><button type="button" class="link" onClick=${() => set([])}>Remove all</button></li></ul>`}`;
}

function firstValue(fields, name) {
  if (name === 'member') return live.cluster.members[0]?.id ?? '';
  return Object.keys(fields[name].values ?? { '': '' })[0];
}

/** The address of the sessions that a word may be about. */
export const about = (word) => to('sessions', { filter: /^[\d.:a-f]+[.:][\d.:a-f/]*$/i.test(word) ? `client~${word}` : read(word) ? word : `user~${word}` });
