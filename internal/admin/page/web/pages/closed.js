// Recently closed sessions of all members: who closed each, and why.

import { html } from '../html.js';
import { Answer, At, Card, Empty, Head, Member, Table } from '../parts.js';
import { download, path, useAnswer } from '../api.js';
import { act } from '../dialog.js';
import { CLOSED_FIELDS, FIELDS, read } from '../filter.js';
import { NONE, clock, many, span } from '../format.js';
import { go, to } from '../route.js';
import { Filters } from './sessions.js';

/**
 * An item of GET sessions/closed.
 * @typedef {object} ClosedSession
 * @property {string} member
 * @property {number} id
 * @property {string} service
 * @property {string} client
 * @property {string} [user]
 * @property {string} opened
 * @property {string} closed
 * @property {string} closedBy
 * @property {string} cause
 * @property {number} [code]
 * @property {boolean} [codeUnknown]
 * @property {string} [reason]
 * @property {string} [detail]
 * @property {string} [backend]
 */

const ROWS = 200;
const PAGE = ['sessions', 'closed'];

/** @param {{route: {query: URLSearchParams}}} props */
export function ClosedSessions({ route }) {
  const filters = route.query.getAll('filter'), address = path(PAGE, { filter: filters });
  const answer = useAnswer(address, 5);
  /** @type {(filter: string, text: string | number) => unknown} */
  const narrow = (filter, text) => html`<a href=${to(PAGE, { filter: [...new Set([...filters, filter])] })}>${text}</a>`;
  /** @type {{name: string, kind?: string, num?: boolean, show: (s: ClosedSession) => unknown}[]} */
  const columns = [
    { name: 'Closed', kind: 'line', show: (s) => html`<${At} at=${s.closed} />` },
    { name: 'Client', kind: 'client', show: (s) => html`${s.user && html`<div>${narrow(`user=${s.user}`, s.user)}</div>`}<code>${s.client || 'unknown'}</code>` },
    { name: 'Service', show: (s) => narrow(`service=${s.service}`, s.service) },
    { name: 'Member', show: (s) => html`<${Member} id=${s.member} />` },
    { name: 'Lasted', num: true, show: (s) => span((Date.parse(s.closed) - Date.parse(s.opened)) / 1000) },
    { name: 'Closed by', show: (s) => narrow(`closedBy=${s.closedBy}`, CLOSED_FIELDS.closedBy.values?.[s.closedBy] ?? s.closedBy) },
    { name: 'Code', num: true, show: (s) => (s.code ? narrow(`code=${s.code}`, s.code) : s.codeUnknown ? 'unknown' : NONE) },
    { name: 'Why', show: why },
    { name: 'Backend', show: (s) => (s.backend ? narrow(`backend=${s.backend}`, s.backend) : NONE) },
  ];
  const total = answer.data?.items.length;
  const note = answer.data ? `${total > ROWS ? `The latest ${ROWS} of ` : ''}${many(total, 'session')} · each member remembers its last 500 · as of ${clock(answer.at)}` : ' ';

  return html`
    <${Head} title="Closed sessions" note=${note}>
      <button type="button" class="quiet" data-test="open" onClick=${() => go(to('sessions', { filter: filters.filter((f) => (read(f)?.field ?? '') in FIELDS) }))}>Open sessions</button>
      <button type="button" class="quiet" data-test="csv" onClick=${() => act(() => download(address, 'closed-sessions.csv'))}>Save as CSV</button>
      <button type="button" class="quiet" data-test="refresh" onClick=${answer.reload}>Refresh</button>
    <//>
    <${Card}>
      <${Filters} filters=${filters} fields=${CLOSED_FIELDS} set=${(/** @type {string[]} */ filter) => go(to(PAGE, { filter }))} />
      <${Answer} of=${answer}>${(/** @type {{ items: ClosedSession[], missing?: object[] }} */ { items, missing }) => (items.length
        ? html`<${Table} label="Closed sessions" test="closed-sessions" rows=${items.slice(0, ROWS)} keyOf=${(/** @type {ClosedSession} */ s) => `${s.member} ${s.id}`} columns=${columns} />`
        : html`<${Empty}>${filters.length ? 'No recently closed session matches' : 'No session has closed'}${missing ? ' on the members that responded.' : '.'}<//>`)}<//>
    <//>`;
}

/**
 * The cause, any error, and the reason. A peer chooses the reason, so it is isolated from the direction of other text.
 * @param {ClosedSession} s
 */
function why(s) {
  return html`${CLOSED_FIELDS.cause.values?.[s.cause] ?? s.cause}
    ${s.detail && s.detail !== s.reason && html`<small class="cause"><bdi>${s.detail}</bdi></small>`}
    ${s.reason && html`<span class="cause" data-test="reason">“<bdi>${s.reason}</bdi>”</span>`}`;
}
