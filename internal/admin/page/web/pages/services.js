// What the cluster serves: each service once, with the members that run it.

import { html } from '../html.js';
import { Ago, Answer, Card, Choice, Empty, Find, Head, Member, Reason, State, Table, matches } from '../parts.js';
import { confirmAction, send } from '../action.js';
import { path, useAnswer } from '../api.js';
import { act } from '../dialog.js';
import { bytes, count, many } from '../format.js';
import { conditionOf, mayChange, memberOf, nameOf } from '../live.js';
import { amend, to } from '../route.js';
import { BackEnds } from './backends.js';
import { Facts } from './members.js';

/**
 * @typedef {Record<string, number>} Kinds
 * @typedef {{ status: number, cause: string, text: string, count: number }} Failure
 * @typedef {{ member: string, name: string, type: string, pool?: string, realm?: string, state: string, reason?: string, health?: string, troubles?: string[],
 *   accepts: string[], connects?: string[], balances?: string[], backEnds?: { state: string }[], failures?: Failure[], lastError?: string, lastErrorAt?: string,
 *   sessions: Kinds, opened: Kinds, bytesIn: number, bytesOut: number, messagesIn: number, messagesOut: number, refused: number, errors: number }} Service
 * @typedef {{ name: string, type: string, of: Service[] }} Group a service or a pool on all its members
 * @typedef {{ of: Group, groups: Group[], reload: () => void }} DetailProps
 */
/**
 * @template Row
 * @typedef {false | { name: string, kind?: string, num?: boolean, quiet?: boolean, head?: unknown, by?: (row: Row) => unknown, show: (row: Row) => unknown }} Column
 */

/** @type {Record<string, string>} */
const KINDS = { webSocket: 'WebSocket', emulated: 'emulated WebSocket', events: 'event stream', http: 'HTTP', raw: 'TCP and UDP' };
/** @param {Kinds} kinds */
const all = (kinds) => Object.values(kinds ?? {}).reduce((a, b) => a + b, 0);
/** @param {Service} s */
const why = (s) => [s.reason, ...(s.troubles ?? [])].filter(Boolean).join('; ');
/** @type {<Row>(rows: Row[], f: (row: Row) => number) => number} */
const sum = (rows, f) => rows.reduce((n, r) => n + (f(r) ?? 0), 0);
/** @param {Service[]} of */
const failures = (of) => of.flatMap((s) => (s.failures ?? []).map((f) => ({ ...f, member: s.member })));
/** @param {Group} g */
const failed = (g) => sum(failures(g.of), (f) => f.count);

/** @param {{ route: { name?: string, query: URLSearchParams } }} props */
export function Services({ route }) {
  const answer = useAnswer(path('services'), 3);
  return html`<${Answer} of=${answer}>${(/** @type {{ items: Service[] }} */ a) => {
    const groups = Object.entries(Object.groupBy(a.items, (s) => s.name)).map(([name, of = []]) => ({ name, of, type: of[0].type }));
    const one = route.name && groups.find((g) => g.name === route.name);
    if (route.name) return one ? html`<${one.type === 'pool' ? Pool : Detail} of=${one} groups=${groups} reload=${answer.reload} />` : html`<${Head} title="No such service" /><${Empty}>No member has a service called <b>${route.name}</b>. <a href="#/services">All services</a><//>`;
    return html`<${List} groups=${groups.filter((g) => g.type !== 'pool')} pools=${groups.filter((g) => g.type === 'pool')} query=${route.query} />`;
  }}<//>`;
}

/** @param {{ groups: Group[], pools: Group[], query: URLSearchParams }} props */
function List({ groups, pools, query }) {
  const search = query.get('find') ?? '', only = query.get('only') ?? '';
  /** @param {Group} g */
  const troubled = (g) => g.of.some((s) => s.state !== 'up' || s.health || s.backEnds?.some((b) => b.state === 'down'));
  const shown = groups.filter((g) => matches(search, g.name, g.type, g.of.map((s) => [s.accepts, s.connects ?? []])) && (!only || troubled(g)));
  return html`
    <${Head} title="Services" note=${`${many(groups.length, 'service')}, ${many(groups.filter(troubled).length, 'unhealthy', 'unhealthy')}`}>
      <${Choice} label="Services shown" options=${[['', 'All'], ['trouble', 'Unhealthy']]} value=${only} onChoose=${(/** @type {string} */ v) => amend(to('services', { find: search, only: v }))} />
      <${Find} label="Name, type or address" value=${search} onFind=${(/** @type {string} */ v) => amend(to('services', { find: v, only }))} />
    <//>
    <${Card}>${shown.length ? html`<${Table} label="Services" test="services" rows=${shown} keyOf=${(/** @type {Group} */ g) => g.name} columns=${/** @type {Column<Group>[]} */ ([
      { name: 'Service', by: (g) => g.name, kind: 'title', show: (g) => html`<a href=${to(['services', g.name])}>${g.name}</a> <small>${g.type}</small>` },
      { name: 'State', by: (g) => (troubled(g) ? 0 : 1), show: (g) => html`<${States} of=${g.of} />` },
      { name: 'Sessions', num: true, by: (g) => sum(g.of, (s) => all(s.sessions)), show: (g) => count(sum(g.of, (s) => all(s.sessions))) },
      { name: 'Total', num: true, by: (g) => sum(g.of, (s) => all(s.opened)), show: (g) => count(sum(g.of, (s) => all(s.opened))) },
      { name: 'Bytes in', num: true, by: (g) => sum(g.of, (s) => s.bytesIn), show: (g) => bytes(sum(g.of, (s) => s.bytesIn)) },
      { name: 'Bytes out', num: true, by: (g) => sum(g.of, (s) => s.bytesOut), show: (g) => bytes(sum(g.of, (s) => s.bytesOut)) },
      { name: 'Refused', num: true, by: (g) => sum(g.of, (s) => s.refused), show: (g) => count(sum(g.of, (s) => s.refused)) },
      { name: 'Errors', num: true, by: (g) => sum(g.of, (s) => s.errors), show: (g) => count(sum(g.of, (s) => s.errors)) },
      { name: '502–504', num: true, by: failed, show: (g) => count(failed(g)) },
    ])} />` : html`<${Empty}>${groups.length ? html`No service matches. <a href="#/services">Show all</a>` : 'The configuration has no services.'}<//>`}<//>
    ${pools.length > 0 && html`<${Card} title="Pools"><${Table} label="Pools" test="pools" rows=${pools} keyOf=${(/** @type {Group} */ g) => g.name} columns=${/** @type {Column<Group>[]} */ ([
      { name: 'Pool', by: (g) => g.name, kind: 'title', show: (g) => html`<a href=${to(['services', g.name])}>${g.of[0].pool}</a>` },
      { name: 'State', by: (g) => (troubled(g) ? 0 : 1), show: (g) => html`<${States} of=${g.of} />` },
      { name: 'Backends', num: true, by: (g) => g.of[0].connects?.length, show: (g) => count(g.of[0].connects?.length) },
      { name: 'Services', num: true, by: (g) => usersOf(g, groups).length, show: (g) => count(usersOf(g, groups).length) },
    ])} /><//>`}`;
}

/** @param {{ of: Service[] }} props */
const States = ({ of }) => Object.entries(Object.groupBy(of, conditionOf)).map(([state, some = []]) => html`
  <span key=${state}><${State} of=${state} title=${some.map(why).filter(Boolean).join('; ')} />${of.length > 1 && html` <small>on ${some.length === of.length ? (some.length === 2 ? 'both' : `all ${some.length}`) : some.length}</small>`} </span>`);

/** @param {Group} pool @param {Group[]} groups */
const usersOf = (pool, groups) => groups.filter((g) => g.type !== 'pool' && g.of.some((s) => s.pool === pool.of[0].pool));

// A pool has the backends that its services share, and no clients of its own.
/** @param {DetailProps} props */
function Pool({ of: pool, groups, reload }) {
  const { name, of } = pool;
  return html`
    <${Head} title=${of[0].pool} note=${`pool · on ${many(of.length, 'member')}`} />
    <${BackEnds} name=${name} of=${of} services=${groups.flatMap((g) => g.of)} reload=${reload} />
    <${Card} title="Configuration"><${Facts} of=${[
      ['Problems', of.some(why) && html`<ul class="plain">${of.filter(why).map((s) => html`<li key=${s.member}><${Member} id=${s.member} /> ${why(s)}</li>`)}</ul>`],
      ['Services', html`<ul class="plain">${usersOf(pool, groups).map((g) => html`<li key=${g.name}><a href=${to(['services', g.name])}>${g.name}</a></li>`)}</ul>`],
      ['All settings', html`<a href=${to('configuration', { find: `kz:pool ${of[0].pool}` })}>in the configuration</a>`],
    ]} /><//>`;
}

/** @param {DetailProps} props */
function Detail({ of: { name, type, of }, groups, reload }) {
  const first = of[0];
  /** @param {(s: Service) => string[] | undefined} f */
  const unique = (f) => [...new Set(of.flatMap((s) => f(s) ?? []))];
  /** @param {string[]} list */
  const uris = (list) => list.length > 0 && html`<ul class="plain">${list.map((u) => html`<li key=${u}><code>${u}</code></li>`)}</ul>`;
  const errors = of.filter((s) => s.lastError);
  const pool = first.pool && groups.find((g) => g.type === 'pool' && g.of[0].pool === first.pool);
  return html`
    <${Head} title=${name} note=${`${type} · on ${many(of.length, 'member')}`}>
      ${type === 'reverse' ? html`<a class="button quiet" href=${to('tunnels', { find: first.accepts[0] })}>Tunnels</a>` : html`<a class="button quiet" href=${to('sessions', { filter: `service=${name}` })}>Sessions</a>`}
      <${Buttons} name=${name} of=${of} member="all" reload=${reload} />
    <//>
    <${Card} title="On each member"><${Table} label="Members" rows=${of} keyOf=${(/** @type {Service} */ s) => s.member} columns=${/** @type {Column<Service>[]} */ ([
      { name: 'Member', by: (s) => s.member, kind: 'title', show: (s) => html`<${Member} id=${s.member} />` },
      { name: 'State', by: conditionOf, show: (s) => html`<${State} of=${conditionOf(s)} /><${Reason} state=${conditionOf(s)} of=${why(s)} />` },
      { name: 'Sessions', num: true, by: (s) => all(s.sessions), show: (s) => html`<span title=${kinds(s.sessions)}>${count(all(s.sessions))}</span>` },
      { name: 'Total', num: true, by: (s) => all(s.opened), show: (s) => html`<span title=${kinds(s.opened)}>${count(all(s.opened))}</span>` },
      { name: 'Messages', num: true, by: (s) => s.messagesIn + s.messagesOut, show: (s) => html`<span title=${`${count(s.messagesIn)} in, ${count(s.messagesOut)} out`}>${count(s.messagesIn + s.messagesOut)}</span>` },
      { name: 'Bytes in', num: true, by: (s) => s.bytesIn, show: (s) => bytes(s.bytesIn) },
      { name: 'Bytes out', num: true, by: (s) => s.bytesOut, show: (s) => bytes(s.bytesOut) },
      { name: 'Refused', num: true, by: (s) => s.refused, show: (s) => count(s.refused) },
      { name: 'Errors', num: true, by: (s) => s.errors, show: (s) => count(s.errors) },
      mayChange() && of.length > 1 && { name: 'Actions', quiet: true, head: html`<span class="hidden">Actions</span>`, kind: 'actions', show: (s) => html`<${Buttons} name=${name} of=${[s]} member=${s.member} reload=${reload} />` },
    ])} /><//>
    ${failures(of).length > 0 && html`<${Card} title="Failed requests" note="since the start">
      <${Table} label="Failed requests" test="failures" rows=${failures(of)} keyOf=${(/** @type {Failure & { member: string }} */ f) => `${f.member} ${f.status} ${f.cause}`} columns=${/** @type {Column<Failure & { member: string }>[]} */ ([
        { name: 'Member', by: (f) => f.member, kind: 'title', show: (f) => html`<${Member} id=${f.member} />` },
        { name: 'Status', by: (f) => f.status, show: (f) => f.status },
        { name: 'Count', num: true, by: (f) => f.count, show: (f) => count(f.count) },
        { name: 'Cause', by: (f) => f.cause, show: (f) => f.text },
      ])} /><//>`}
    <${BackEnds} name=${name} of=${of} services=${groups.flatMap((g) => g.of)} reload=${reload} />
    ${pool && html`<${BackEnds} name=${pool.name} of=${pool.of} services=${groups.flatMap((g) => g.of)} reload=${reload} />`}
    ${errors.length > 0 && html`<${Card} title="Recent errors"><ul class="plain">${errors.map((s) => html`
      <li key=${s.member}><${Member} id=${s.member} /> <small><${Ago} at=${s.lastErrorAt} /></small><br />${s.lastError}</li>`)}</ul><//>`}
    <${Card} title="Configuration"><${Facts} of=${[
      [type === 'reverse' ? 'Inner gateways connect to' : 'Clients connect to', uris(unique((s) => s.accepts))],
      ['Pool', pool && html`<a href=${to(['services', pool.name])}>${first.pool}</a>`],
      ['Backends', uris(unique((s) => s.connects))],
      ['Balancers', unique((s) => s.balances).length > 0 && html`<ul class="plain">${unique((s) => s.balances).map((u) => html`<li key=${u}><a href=${to(['balancer', u])}><code>${u}</code></a></li>`)}</ul>`],
      ['Access', first.realm && `users of the realm ${first.realm}`],
      ['All settings', html`<a href=${to('configuration', { find: type === 'reverse' ? first.accepts[0] : name })}>in the configuration</a>`],
    ]} /><//>`;
}

/** @param {Kinds} k */
const kinds = (k) => Object.entries(k).filter(([, n]) => n).map(([kind, n]) => `${count(n)} ${KINDS[kind] ?? kind}`).join(', ');

// Buttons start and stop a service on one member, or on all. A meeting place cannot be stopped.
/** @param {{ name: string, of: Service[], member: string, reload: () => void }} props */
function Buttons({ name, of, member, reload }) {
  if (!mayChange() || of[0].type === 'reverse') return null;
  /** @param {string} what */
  const request = (what) => ({ where: path(['services', name, what], { member }) });
  const where = member === 'all' ? (of.length > 1 ? 'on all members' : '') : `on ${nameOf(memberOf(member) ?? { id: member })}`;
  /** @param {string} what @param {string} word */
  const ask = (what, word) => confirmAction({
    title: `${word} ${name} ${where}`.trim() + '?', button: word, danger: what === 'stop', request: () => request(what), after: reload,
  });
  const stopped = of.every((s) => s.state === 'stopped');
  return html`
    ${of.some((s) => s.state === 'stopped') && html`<button type="button" class="quiet" data-test="start" onClick=${() => act(() => send(request('start')).finally(reload))}>Start</button>`}
    ${!stopped && html`<button type="button" class="quiet" data-test="restart" onClick=${() => ask('restart', 'Restart')}>Restart</button>
      <button type="button" class="quiet risky" data-test="stop" onClick=${() => ask('stop', 'Stop')}>Stop</button>`}`;
}
