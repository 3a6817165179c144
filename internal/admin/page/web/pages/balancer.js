// Where balancers send clients, and why.

import { html, useState } from '../html.js';
import { Answer, Card, Empty, Find, Head, Member, Reason, Share, State, Table, Trouble, matches, sentence } from '../parts.js';
import { confirmAction, send } from '../action.js';
import { ask, path, useAnswer } from '../api.js';
import { act } from '../dialog.js';
import { count, percent, success } from '../format.js';
import { colourOf, live, mayChange, nameOf } from '../live.js';
import { amend, to } from '../route.js';

/**
 * @typedef {{ uri: string, member?: string, state: string, reason?: string, sessions: number, success?: number, sent: number }} Target
 * @typedef {{ uri: string, policy?: string, affinity?: string, reason?: string, targets: Target[] }} Address
 * @typedef {{ target: string, member: string, chance: number, reason: string }} Chance
 */
/**
 * @template Row
 * @typedef {false | { name: string, kind?: string, num?: boolean, quiet?: boolean, head?: unknown, by?: (row: Row) => unknown, show: (row: Row) => unknown }} Column
 */

/** @param {{ route: { name?: string, query: URLSearchParams } }} props */
export function Balancer({ route }) {
  const answer = useAnswer(path('balancer'), 2);
  const search = route.name || (route.query.get('find') ?? '');
  return html`
    <${Head} title="Balancer" note="Public addresses and the members that serve them">
      <${Find} label="Address or member" value=${search} onFind=${(/** @type {string} */ v) => amend(to('balancer', { find: v }))} />
    <//>
    <${Answer} of=${answer}>${(/** @type {{ items: Address[] }} */ a) => {
      const shown = a.items.filter((b) => matches(search, b.uri, b.targets.map((t) => [t.uri, t.member])));
      if (!shown.length) return html`<${Card}><${Empty}>${a.items.length ? html`No address matches. <a href="#/balancer">Show all</a>` : 'No service is balanced. To balance a service, add the address of a balancer to it in <balance>.'}<//><//>`;
      return shown.map((b) => html`<${URI} key=${b.uri} of=${b} reload=${answer.reload} />`);
    }}<//>`;
}

/** @param {{ of: Address, reload: () => void }} props */
function URI({ of: b, reload }) {
  const sent = b.targets.reduce((n, t) => n + t.sent, 0), active = b.targets.filter((t) => t.state === 'active').length;
  /** @param {Target} t @param {string} what */
  const request = (t, what) => ({ where: `balancer/targets/${what}`, body: { balancer: b.uri, target: t.uri } });
  /** @param {Target} t */
  const disable = (t) => confirmAction({ title: 'Disable this target?', button: 'Disable', request: () => request(t, 'disable'), after: reload });
  const hasLastResort = b.targets.some((t) => ['suspect', 'ejected'].includes(t.state));
  return html`
    <${Card} title=${html`<code>${b.uri}</code>`} kind=${active ? '' : 'bad'} data-test="balancer" data-uri=${b.uri}
      note=${b.policy && html`Policy: ${b.policy}${b.affinity && html` · Session affinity: ${b.affinity}`}`}>
      ${active === 0 && hasLastResort && html`<div class="trouble" role="alert"><strong>No target is active.</strong> <span>Clients may be sent to a target that fails them.</span></div>`}
      ${active === 0 && !hasLastResort && html`<div class="trouble" role="alert"><strong>No target takes clients.</strong> <span>Clients of this address are refused. ${b.reason ? sentence(b.reason) : `Start a member that offers this service${b.targets.length ? ', or enable a target below' : ''}.`}</span></div>`}
      ${b.targets.length > 0 && html`<${Table} label=${`Targets of ${b.uri}`} rows=${b.targets} keyOf=${(/** @type {Target} */ t) => `${t.member} ${t.uri}`} columns=${/** @type {Column<Target>[]} */ ([
        { name: 'Target', by: (t) => t.uri, kind: 'title', show: (t) => html`<code>${t.uri}</code>` },
        { name: 'Member', by: (t) => t.member ?? '', show: (t) => t.member && html`<${Member} id=${t.member} />` },
        { name: 'State', by: (t) => t.state, show: (t) => html`<${State} of=${t.state} /><${Reason} state=${t.state} of=${t.reason} />` },
        { name: 'Member sessions', num: true, by: (t) => t.sessions, show: (t) => count(t.sessions) },
        { name: 'Success', num: true, by: (t) => t.success, show: (t) => success(t.success) },
        { name: 'Clients routed', by: (t) => t.sent, show: (t) => html`<${Share} of=${sent && t.sent / sent} colour=${colourOf(t.member)} text=${`${percent(sent ? t.sent / sent : 0)} · ${count(t.sent)}`} />` },
        mayChange() && { name: 'Actions', quiet: true, head: html`<span class="hidden">Actions</span>`, kind: 'actions', show: (t) => (t.state === 'disabled'
          ? html`<button type="button" class="quiet" data-test="enable" onClick=${() => act(() => send(request(t, 'enable')).finally(reload))}>Enable</button>`
          : html`<button type="button" class="quiet" data-test="disable" onClick=${() => disable(t)}>Disable</button>`) },
      ])} />`}
      <details class="explain"><summary data-test="explain">Explain routing: which target would a client get?</summary><${Explain} balancer=${b} /></details>
    <//>`;
}

/** @type {Record<string, string>} */
const ACTION = {
  redirect: 'The client is redirected to', serve: 'The client is served locally by', relay: 'The client is relayed to',
  none: 'There is no target: the client is refused.',
};

/** @param {{ balancer: Address }} props */
function Explain({ balancer }) {
  const [client, set] = useState({ kind: '', secure: /^(wss|https)/.test(balancer.uri), client: '', cookie: '', member: '' });
  const [choice, setChoice] = useState(null), [error, setError] = useState(null);
  /** @param {Event} e */
  const go = async (e) => {
    e.preventDefault();
    try {
      setChoice(await ask(path(['balancer', 'explain'], { balancer: balancer.uri, ...client })));
      setError(null);
    } catch (problem) { setError(problem); }
  };
  /** @param {string} name @param {object} [more] */
  const field = (name, more) => ({ value: client[name], onInput: (/** @type {{ target: HTMLInputElement }} */ e) => set({ ...client, [name]: e.target.value }), ...more });
  /** @type {{ id: string, self: boolean, linked: boolean }[]} */
  const members = live.cluster.members;
  return html`
    <form class="fields" onSubmit=${go}>
      <label>Protocol<select ...${field('kind')}><option value="">as in the address</option><option value="ws">WebSocket</option><option value="http">HTTP</option><option value="sse">event stream</option></select></label>
      <label>Entry member<select ...${field('member')}><option value="">${nameOf(members.find((m) => m.self) ?? { id: 'this member' })}</option>
        ${members.filter((m) => !m.self && m.linked).map((m) => html`<option key=${m.id} value=${m.id}>${nameOf(m)}</option>`)}</select></label>
      <label>Client IP<input ...${field('client')} placeholder="10.1.2.3 (optional)" /></label>
      <label class="grow">Cookies of a returning client<input ...${field('cookie')} placeholder="Cookie header (optional)" /></label>
      <label class="check"><input type="checkbox" checked=${client.secure} onChange=${(/** @type {{ target: HTMLInputElement }} */ e) => set({ ...client, secure: e.target.checked })} /> TLS</label>
      <button type="submit" data-test="explain-ask">Explain</button>
    </form>
    <${Trouble} error=${error} />
    ${choice && html`<div role="status" data-test="explanation">
      <p class="verdict">${ACTION[choice.action] ?? choice.action} ${choice.target && html`<code>${choice.target}</code>`}</p>
      ${choice.reasons?.length > 0 && html`<${Table} label="Reasons" rows=${choice.reasons} keyOf=${(/** @type {Chance} */ r) => `${r.member} ${r.target}`} columns=${/** @type {Column<Chance>[]} */ ([
        { name: 'Target', kind: 'title', show: (r) => html`<code>${r.target}</code>` },
        { name: 'Member', show: (r) => html`<${Member} id=${r.member} />` },
        { name: 'Probability', show: (r) => html`<${Share} of=${r.chance} text=${percent(r.chance)} colour=${colourOf(r.member)} />` },
        { name: 'Reason', show: (r) => r.reason },
      ])} />`}</div>`}`;
}

