// Clients that were turned away: why, and what would let them in.

import { html } from '../html.js';
import { Ago, At, Card, Empty, Find, Head, Member, Table, Unheard, matches, sentence } from '../parts.js';
import { count, many } from '../format.js';
import { useLive } from '../live.js';
import { amend, to } from '../route.js';

const SHOWN = 100;

export function Refusals({ route }) {
  const { refusals } = useLive();
  const search = route.query.get('find') ?? '';
  const shown = refusals.filter((r) => matches(search, r.reason, r.client, r.service ?? '', r.uri ?? '', r.origin ?? '', r.user ?? '', String(r.status ?? '')));
  const groups = Object.values(Object.groupBy(shown, (r) => [r.reason, r.service, r.config].join('\n')))
    .map((of) => ({ ...of[0], n: of.reduce((n, r) => n + (r.count || 1), 0) })).sort((a, b) => b.n - a.n);
  return html`
    <${Head} title="Refusals" note=${refusals.length ? `The last ${many(refusals.reduce((n, r) => n + (r.count || 1), 0), 'refused client')}` : 'Refused clients'}>
      <${Find} label="Reason, client or origin" value=${search} onFind=${(v) => amend(to('refusals', { find: v }))} />
    <//>
    <${Unheard} />
    ${groups.length === 0 && html`<${Card}><${Empty} good=${!refusals.length}>${refusals.length ? html`Nothing matches. <a href="#/refusals">Show all</a>` : 'No client has been refused.'}<//><//>`}
    ${groups.length > 0 && html`
      <${Card} title="Reasons"><ul class="reasons" data-test="reasons">${groups.slice(0, 12).map((g) => html`
        <li key=${`${g.reason} ${g.service} ${g.config}`}><b class="n">${count(g.n)}</b><div><strong>${sentence(g.reason)}</strong>
          <small>${g.service && html` <a href=${to(['services', g.service])}>${g.service}</a> ·`} last <${Ago} at=${g.at} />${g.config && html` · configured at <code>${g.config}</code>`}</small>
          ${g.remedy && html`<p>${sentence(g.remedy)}</p>`}</div></li>`)}</ul><//>
      <${Card} title="Recent refusals"><${Table} label="Refused clients" test="refusals" rows=${shown.slice(0, SHOWN)} keyOf=${(r) => `${r.member} ${r.seq} ${r.at}`} columns=${[
        { name: 'When', show: (r) => html`<${At} at=${r.at} />` },
        { name: 'Client', kind: 'title', show: (r) => html`<code>${r.client}</code>${r.count > 1 && html` <small>and ${count(r.count - 1)} more</small>`}` },
        { name: 'Reason', show: (r) => html`${r.reason}${r.status > 0 && html` <small>status ${r.status}</small>`}` },
        { name: 'URI', show: (r) => (r.uri ? html`<code>${r.uri}</code>` : '–') },
        { name: 'User', show: (r) => r.user ?? '–' },
        { name: 'Origin', show: (r) => (r.origin ? html`<code>${r.origin}</code>` : '–') },
        { name: 'Member', show: (r) => html`<${Member} id=${r.member} />` },
      ]} /><//>`}`;
}
