// The servers that a service connects its clients to, and how one is taken out before it is restarted.

import { html } from '../html.js';
import { Card, Member, Reason, State, Table } from '../parts.js';
import { confirmAction } from '../action.js';
import { path } from '../api.js';
import { NONE, count, delay } from '../format.js';
import { mayChange, memberOf, nameOf } from '../live.js';
import { Deadlines } from '../steering.js';

/**
 * @typedef {{ served: number, latency: number, errors: number }} Traffic
 * @typedef {{ uri: string, state: string, reason?: string, unchecked?: boolean, sessions: number, lastMinute?: Traffic, pinned?: object, addresses?: Target[] }} Target
 * @typedef {Target & { by: string, parent?: string }} BackEnd of the member by; an address has the URI of its name as parent
 * @typedef {{ member: string, name: string, type: string, parent?: string, backEnds?: Target[] }} Service
 */

/** The host and port, or the Unix socket, in the URI of a backend. A pipe has none. @param {string} uri */
function addressOf(uri) {
  const [, socket, hostPort] = /:\/\/(?:(unix:[/@][^:]*)|([^/]+:\d+))/.exec(uri) ?? [];
  if (socket) return decodeURIComponent(socket);
  return uri.startsWith('unix:') ? uri : hostPort ?? '';
}

/**
 * Asks before b is drained or undrained. The gateway decides which members use the same server.
 * @param {'drain' | 'undrain'} what
 * @param {BackEnd} b
 * @param {{ service: string, isPool: boolean, isShared: boolean, hasPeers: boolean, after: () => void }} context
 *   isShared if other services have the address of b, and hasPeers if other members list b too
 */
function steer(what, b, { service, isPool, isShared, hasPeers, after }) {
  const button = what === 'drain' ? 'Drain' : 'Undrain', address = addressOf(b.uri);
  confirmAction({
    title: `${button} this backend?`,
    button,
    options: { deadline: '', oneMember: false, everyService: isShared },
    choices: ({ options, set }) => html`
      ${hasPeers && html`<label class="check"><input type="checkbox" checked=${options.oneMember} onChange=${() => set({ oneMember: !options.oneMember })} data-test="one-member" /> only on ${nameOf(memberOf(b.by) ?? { id: b.by })}</label>`}
      ${isShared && html`<label class="check"><input type="checkbox" checked=${options.everyService} onChange=${() => set({ everyService: !options.everyService })} data-test="every-service" /> in every service that uses ${address}</label>`}
      ${what === 'drain' && html`<${Deadlines} options=${options} set=${set} />`}`,
    request: (o) => {
      // A drain of a pool's server goes by its address, which also holds if a reload gives the services their own backends.
      const isWholeServer = o.everyService || (isPool && address && !isShared);
      return {
        where: path(['backends', what], o.oneMember ? { member: b.by } : { host: b.by }),
        body: { ...(isWholeServer ? { backEnd: address } : { backEnd: b.uri, service }), ...(what === 'drain' && { deadline: o.deadline, force: o.force }) },
      };
    },
    after,
  });
}

/** @param {BackEnd} b */
const stateOf = (b) => (b.unchecked ? 'unchecked' : b.state);

/** A backend, followed by its addresses. @param {Target} b @param {string} by @returns {BackEnd[]} */
const rowsOf = (b, by) => [{ ...b, by }, ...(b.addresses ?? []).map((a) => ({ ...a, by, parent: b.uri }))];

/** The back ends of a service, as each member in of has them. @param {{ name: string, of: Service[], services: Service[], reload: () => void }} service */
export function BackEnds({ name, of, services, reload }) {
  const all = of.flatMap((s) => (s.backEnds ?? []).flatMap((b) => rowsOf(b, s.member)));
  if (!all.length) return null;
  const ownerOf = (/** @type {Service} */ s) => s.parent ?? s.name;
  /** Whether other services have the address of b, and are drained there or not, as b is. @param {BackEnd} b */
  const isShared = (b) => {
    const isAlike = (/** @type {BackEnd} */ x) => addressOf(x.uri) === addressOf(b.uri) && (x.state === 'drained') === (b.state === 'drained');
    return addressOf(b.uri) !== '' && services.some((s) => s.type !== 'broadcast' && ownerOf(s) !== ownerOf(of[0]) && s.backEnds?.some((x) => rowsOf(x, s.member).some(isAlike)));
  };
  /** @param {'drain' | 'undrain'} what @param {BackEnd} b */
  const ask = (what, b) => steer(what, b, {
    service: name, isPool: of[0].type === 'pool', isShared: isShared(b), hasPeers: all.some((x) => x.uri === b.uri && x.by !== b.by), after: reload,
  });
  /** @type {{ name: string, show: (b: BackEnd) => any, by?: (b: BackEnd) => any, [more: string]: any }[]} */
  const columns = [
    { name: 'Address', by: (b) => b.uri, kind: 'title', show: (b) => html`<code>${b.uri}</code>${b.parent && html` <small>of ${b.parent}</small>`}` },
    { name: 'From', by: (b) => b.by, show: (b) => html`<${Member} id=${b.by} />` },
    { name: 'State', by: stateOf, show: (b) => html`<${State} of=${stateOf(b)} /><${Reason} state=${stateOf(b)} of=${b.reason && b.reason + (b.pinned ? '; its sticky sessions go on' : '')} />` },
    { name: 'Connections', num: true, by: (b) => b.sessions, show: (b) => count(b.sessions) },
    { name: 'Latency', num: true, by: (b) => b.lastMinute?.latency ?? 0, show: (b) => (b.lastMinute?.served || b.lastMinute?.latency ? delay(b.lastMinute.latency) : NONE) },
    { name: 'Errors/min', num: true, by: (b) => b.lastMinute?.errors ?? 0, show: (b) => count(b.lastMinute?.errors ?? 0) },
  ];
  if (mayChange() && of[0].type !== 'broadcast') {
    columns.push({ name: 'Actions', quiet: true, head: html`<span class="hidden">Actions</span>`, kind: 'actions', show: (b) => (b.state === 'drained'
      ? html`<button type="button" class="quiet" data-test="undrain" onClick=${() => ask('undrain', b)}>Undrain</button>`
      : html`<button type="button" class="quiet" data-test="drain" onClick=${() => ask('drain', b)}>Drain</button>`) });
  }
  return html`<${Card} title="Backends"><${Table} label="Backends" test="back-ends" rows=${all} keyOf=${(/** @type {BackEnd} */ b) => [b.by, b.uri, b.parent].join(' ').trim()} columns=${columns} /><//>`;
}
