// The servers that a service connects its clients to, and how one is taken out before it is restarted.

import { html } from '../html.js';
import { Card, Member, State, Table } from '../parts.js';
import { change, path } from '../api.js';
import { act, confirm } from '../dialog.js';
import { NONE, count, delay, list, many } from '../format.js';
import { mayChange, memberOf, nameOf } from '../live.js';
import { Deadlines, Force } from '../steering.js';

/**
 * @typedef {{ served: number, latency: number, errors: number }} Traffic
 * @typedef {{ uri: string, state: string, reason?: string, sessions: number, lastMinute?: Traffic, pinned?: object, addresses?: Target[] }} Target
 * @typedef {Target & { by: string, parent?: string }} BackEnd of the member by; an address has the URI of its name as parent
 * @typedef {{ member: string, name: string, type: string, parent?: string, backEnds?: Target[] }} Service
 * @typedef {{ deadline: string, force: boolean, all: boolean, everyService: boolean }} Options
 * @typedef {(b: BackEnd, what: string, member: string, everyService: boolean, body?: object) => Promise<object>} Steer
 */

/** Whether each host has a server of its own at this address. @param {string} uri */
const ofOneHost = (uri) => /^pipe:|:\/\/(localhost|127\.[\d.]+|\[::1\])(:|\/|$)/.test(uri);

/** The host and port, or the Unix socket, in the URI of a backend. A pipe has none. @param {string} uri */
function addressOf(uri) {
  const [, socket, hostPort] = /:\/\/(?:(unix:[/@][^:]*)|([^/]+:\d+))/.exec(uri) ?? [];
  if (socket) return decodeURIComponent(socket);
  return uri.startsWith('unix:') ? uri : hostPort ?? '';
}

/** The choice to include the services in sharers. @param {{ b: BackEnd, sharers: string[], options: Options, set: (o: Partial<Options>) => void }} question */
const EveryService = ({ b, sharers, options, set }) => html`
  <label class="check"><input type="checkbox" checked=${options.everyService} onChange=${() => set({ everyService: !options.everyService })} data-test="every-service" /> in every service that uses ${addressOf(b.uri)}, and so also in ${list(sharers)}</label>`;

/** @param {BackEnd} b @param {BackEnd[]} all @param {string} service @param {string[]} sharers the other services that send clients to its address @param {Steer} steer */
function drain(b, all, service, sharers, steer) {
  const users = ofOneHost(b.uri) ? [b] : all.filter((x) => x.uri === b.uri);
  const others = all.filter((x) => x.by === b.by && x.uri !== b.uri && x.parent !== b.uri && !x.addresses && !['down', 'drained', 'unused', 'retired'].includes(x.state)).map((x) => x.uri);
  /** @param {{ options: Options, set: (o: Partial<Options>) => void }} question */
  const Body = ({ options, set }) => html`
    <p data-test="consequence">New clients of ${service} get ${others.length ? html`<b>${list(others)}</b> instead of <code>${b.uri}</code>.` : 'no backend: they are refused.'}</p>
    ${users.length > 1 && html`<label class="check"><input type="checkbox" checked=${options.all} onChange=${() => set({ all: !options.all })} data-test="everywhere" /> on all ${many(users.length, 'member')} that use it, not on ${nameOf(memberOf(b.by) ?? { id: b.by })} alone</label>`}
    ${sharers.length > 0 && html`<${EveryService} b=${b} sharers=${sharers} options=${options} set=${set} />`}
    <${Deadlines} options=${options} set=${set} />
    ${options.deadline && html`<p>They are closed gradually and reconnect. A backend that supports kz:handover needs no deadline: just restart it.</p>`}
    ${(!others.length || options.everyService) && html`<${Force} options=${options} set=${set} text="Drain anyway" />`}`;
  confirm({
    title: 'Drain this backend?',
    button: 'Drain',
    danger: !others.length,
    options: { deadline: '', force: false, all: !ofOneHost(b.uri), everyService: sharers.length > 0 },
    ready: (/** @type {Options} */ o) => o.force || others.length > 0,
    body: Body,
    run: (/** @type {Options} */ o) => steer(b, 'drain', o.all ? 'all' : b.by, o.everyService, { deadline: o.deadline, force: o.force }),
  });
}

/** @param {BackEnd} b @param {string[]} sharers the other services in which its address is drained @param {Steer} steer */
function undrain(b, sharers, steer) {
  const run = (/** @type {boolean} */ everyService) => steer(b, 'undrain', ofOneHost(b.uri) ? b.by : 'all', everyService);
  if (!sharers.length) {
    act(() => run(false));
    return;
  }
  confirm({
    title: 'Undrain this backend?',
    button: 'Undrain',
    options: { everyService: true },
    body: (/** @type {{ options: Options, set: (o: Partial<Options>) => void }} */ { options, set }) => html`<${EveryService} b=${b} sharers=${sharers} options=${options} set=${set} />`,
    run: (/** @type {Options} */ o) => run(o.everyService),
  });
}

/** A backend, followed by its addresses. @param {Target} b @param {string} by @returns {BackEnd[]} */
const rowsOf = (b, by) => [{ ...b, by }, ...(b.addresses ?? []).map((a) => ({ ...a, by, parent: b.uri }))];

/** The back ends of a service, as each member in of has them. @param {{ name: string, of: Service[], services: Service[], reload: () => void }} service */
export function BackEnds({ name, of, services, reload }) {
  const all = of.flatMap((s) => (s.backEnds ?? []).flatMap((b) => rowsOf(b, s.member)));
  if (!all.length) return null;
  const ownerOf = (/** @type {Service} */ s) => s.parent ?? s.name;
  /** The other services that have the address of b, and are drained there or not, as b is. @param {BackEnd} b */
  const sharersOf = (b) => {
    const isAlike = (/** @type {BackEnd} */ x) => addressOf(x.uri) === addressOf(b.uri) && (x.state === 'drained') === (b.state === 'drained');
    const sharers = services.filter((s) => s.type !== 'broadcast' && ownerOf(s) !== ownerOf(of[0]) && s.backEnds?.some((x) => rowsOf(x, s.member).some(isAlike)));
    return addressOf(b.uri) ? [...new Set(sharers.map(ownerOf))] : [];
  };
  /** @type {Steer} */
  const steer = async (b, what, member, everyService, body) => {
    // A drain of a pool's server goes by its address, which also holds if a reload gives the services their own backends.
    const isWholeServer = everyService || (of[0].type === 'pool' && addressOf(b.uri) && !sharersOf(b).length);
    const target = isWholeServer ? { backEnd: addressOf(b.uri) } : { backEnd: b.uri, service: name };
    const done = await change('POST', path(['backends', what], { member }), { ...target, ...body });
    reload();
    return done;
  };
  /** @type {{ name: string, show: (b: BackEnd) => any, by?: (b: BackEnd) => any, [more: string]: any }[]} */
  const columns = [
    { name: 'Address', by: (b) => b.uri, kind: 'title', show: (b) => html`<code>${b.uri}</code>${b.parent && html` <small>of ${b.parent}</small>`}` },
    { name: 'From', by: (b) => b.by, show: (b) => html`<${Member} id=${b.by} />` },
    { name: 'State', by: (b) => b.state, show: (b) => html`<${State} of=${b.state} />${b.reason && html` <small>${b.reason}${b.pinned && '; its sticky sessions go on'}</small>`}` },
    { name: 'Sessions', num: true, by: (b) => b.sessions, show: (b) => count(b.sessions) },
    { name: 'Latency', num: true, by: (b) => b.lastMinute?.latency ?? 0, show: (b) => (b.lastMinute?.served || b.lastMinute?.latency ? delay(b.lastMinute.latency) : NONE) },
    { name: 'Errors/min', num: true, by: (b) => b.lastMinute?.errors ?? 0, show: (b) => count(b.lastMinute?.errors ?? 0) },
  ];
  if (mayChange() && of[0].type !== 'broadcast') {
    columns.push({ name: 'Actions', quiet: true, head: html`<span class="hidden">Actions</span>`, kind: 'actions', show: (b) => (b.state === 'drained'
      ? html`<button type="button" class="quiet" data-test="undrain" onClick=${() => undrain(b, sharersOf(b), steer)}>Undrain</button>`
      : html`<button type="button" class="quiet" data-test="drain" onClick=${() => drain(b, all, name, sharersOf(b), steer)}>Drain</button>`) });
  }
  return html`<${Card} title="Backends"><${Table} label="Backends" test="back-ends" rows=${all} keyOf=${(/** @type {BackEnd} */ b) => [b.by, b.uri, b.parent].join(' ').trim()} columns=${columns} /><//>`;
}
