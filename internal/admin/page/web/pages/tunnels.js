// The tunnels between outer and inner gateways: who is connected, and what is refused.

import { html } from '../html.js';
import { Ago, Answer, Card, Empty, Find, Head, Member, State, Table, matches, sentence } from '../parts.js';
import { path, useAnswer } from '../api.js';
import { count, many } from '../format.js';
import { amend, to } from '../route.js';

/**
 * @typedef {{ member?: string, address?: string, certificate?: string, release?: string, kind?: string, state: string, reason?: string, tunnels: number, clients: number, since?: string }} Peer
 * @typedef {{ member: string, end: string, place: string, name: string, services?: string[], state: string, reason?: string, remedy?: string, clients: number, waiting: number, served: number, timedOut: number, turnedAway: number, peers?: Peer[] }} Tunnel
 * @typedef {Peer & { of: Tunnel, key: string }} Row
 */

/** @param {{ route: { query: URLSearchParams } }} page */
export function Tunnels({ route }) {
  const answer = useAnswer(path('tunnels'), 2), search = route.query.get('find') ?? '';
  const found = (/** @type {Tunnel} */ t) => matches(search, t.name, t.place, t.services ?? [], (t.peers ?? []).map((p) => [p.member, p.address, p.certificate]));
  return html`
    <${Head} title="Tunnels" note="Reverse tunnels between inner and outer gateways">
      <${Find} label="Name, service or gateway" value=${search} onFind=${(/** @type {string} */ v) => amend(to('tunnels', { find: v }))} />
    <//>
    <${Answer} of=${answer}>${(/** @type {{ items: Tunnel[] }} */ a) => {
      const shown = a.items.filter(found).sort((x, y) => x.name.localeCompare(y.name) || x.member.localeCompare(y.member));
      if (!shown.length) return html`<${Card}><${Empty}>${a.items.length ? html`Nothing matches. <a href="#/tunnels">Show all</a>` : 'No member has a tunnel endpoint.'}<//><//>`;
      return ['outer', 'inner'].map((end) => html`<${End} key=${end} outer=${end === 'outer'} of=${shown.filter((t) => t.end === end)} />`);
    }}<//>`;
}

/** The names of which the members are one end, and the gateways at the other. @param {{ outer: boolean, of: Tunnel[] }} end */
function End({ outer, of }) {
  if (!of.length) return null;
  const names = of.filter((t) => t.services), title = outer ? 'Inner gateways' : 'Outer gateways';
  const rows = of.flatMap((t) => (t.peers ?? []).map((p, i) => ({ ...p, of: t, key: `${keyOf(t)} ${i}` })));
  return html`
    ${names.length > 0 && html`<${Card} title=${outer ? 'Names served by inner gateways' : 'Names offered to outer gateways'}>
      <${Table} label="Names" test="tunnel-names" rows=${names} keyOf=${keyOf} columns=${nameColumns(outer)} /><//>`}
    <${Card} title=${title}>${rows.length
      ? html`<${Table} label=${title} test="tunnel-peers" rows=${rows} keyOf=${(/** @type {Row} */ r) => r.key} columns=${peerColumns(outer)} />`
      : html`<${Empty}>None is connected.<//>`}<//>`;
}

/** @param {Tunnel} t */
const keyOf = (t) => `${t.member} ${t.place} ${t.name}`;

/** @param {boolean} outer */
function nameColumns(outer) {
  /** @param {string} name @param {(t: Tunnel) => number} by */
  const figure = (name, by) => ({ name, num: true, by, show: (/** @type {Tunnel} */ t) => count(by(t)) });
  /** @type {{ name: string, show: (t: Tunnel) => any, by: (t: Tunnel) => any, [more: string]: any }[]} */
  const columns = [
    { name: 'Name', by: (t) => t.name, kind: 'title', show: (t) => html`<code>${t.name}</code><br /><small>at ${t.place}</small>` },
    { name: 'Services', by: (t) => t.services?.[0], show: (t) => t.services?.map((s, i) => html`<span key=${s}>${i > 0 && ', '}<a href=${to(['services', s])}>${s}</a></span>`) },
    { name: 'Member', by: (t) => t.member, show: (t) => html`<${Member} id=${t.member} />` },
    { name: 'State', by: (t) => t.state, show: (t) => html`<${State} of=${t.state} />${t.reason && html`<small class="cause">${sentence(t.reason)} ${sentence(t.remedy)}</small>`}` },
    figure('Clients', (t) => t.clients),
    figure('Served', (t) => t.served),
  ];
  return outer ? [...columns, figure('Waiting', (t) => t.waiting), figure('Refused', (t) => t.timedOut + t.turnedAway)] : columns;
}

/**
 * @param {boolean} outer
 * @returns {{ name: string, show: (r: Row) => any, by: (r: Row) => any, [more: string]: any }[]}
 */
const peerColumns = (outer) => [
  { name: 'Gateway', by: (r) => r.member ?? r.address, kind: 'title', show: (r) => html`<b>${r.member?.replace(/^tcp:\/\//, '') ?? r.address}</b><br /><small>${about(r)}</small>` },
  { name: 'Name', by: (r) => r.of.name, show: (r) => html`<code>${r.of.name}</code>` },
  { name: 'Member', by: (r) => r.of.member, show: (r) => html`<${Member} id=${r.of.member} />` },
  { name: 'State', by: (r) => r.state, show: (r) => html`<${State} of=${r.state} />${r.reason && html`<small class="cause">${sentence(r.reason)}</small>`}` },
  { name: 'Tunnels', num: true, by: (r) => r.tunnels, show: (r) => (r.tunnels ? many(r.tunnels, r.kind, r.kind) : '–') },
  { name: 'Clients', num: true, by: (r) => r.clients, show: (r) => (r.kind === 'shared' || (outer && r.kind) ? count(r.clients) : '–') },
  { name: 'Since', num: true, by: (r) => Date.parse(r.since ?? '') || 0, show: (r) => html`<${Ago} at=${r.since} words="" />` },
];

/** @param {Peer} p */
const about = (p) => [p.member && p.address, p.certificate && `certificate ${p.certificate}`, p.release && `release ${p.release}`].filter(Boolean).join(' · ');
