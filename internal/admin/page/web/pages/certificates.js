// Certificates, the one that ends first on top.

import { html } from '../html.js';
import { Answer, Card, Choice, Empty, Find, Head, Member, Table, matches } from '../parts.js';
import { path, useAnswer } from '../api.js';
import { exactly, list, onDay } from '../format.js';
import { amend, to } from '../route.js';

const DAY = 86_400_000;

export function Certificates({ route }) {
  const answer = useAnswer(path('certificates'), 60);
  const search = route.query.get('find') ?? '', authorities = route.query.get('trusted') ?? '';
  const set = (changes) => amend(to('certificates', { find: search, trusted: authorities, ...changes }));
  return html`
    <${Head} title="Certificates" note=${authorities ? 'Certificate authorities that this cluster trusts' : 'Certificates presented to clients and backends'}>
      <${Choice} label="Kind" options=${[['', 'Own'], ['yes', 'Authorities']]} value=${authorities} onChoose=${(v) => set({ trusted: v })} />
      <${Find} label="Name or issuer" value=${search} onFind=${(v) => set({ find: v })} />
    <//>
    <${Card}><${Answer} of=${answer}>${(a) => {
      const kind = a.items.filter((c) => !!c.trusted === !!authorities);
      const shown = merge(kind.filter((c) => matches(search, c.names ?? [], c.subject, c.issuer, c.alias)));
      if (!shown.length) return html`<${Empty}>${kind.length ? 'No certificate matches.' : authorities ? 'No truststore is configured: system CAs are trusted.' : 'No service uses TLS.'}<//>`;
      return html`<${Table} label="Certificates" test="certificates" first="Expires" rows=${shown} keyOf=${(c) => `${c.store} ${c.alias} ${c.until}`} columns=${[
        { name: 'Names', by: (c) => c.alias, kind: 'title', show: (c) => html`<b>${c.names?.length ? list(c.names) : c.subject}</b><br /><small>${c.alias} in ${c.store}</small>` },
        { name: 'Expires', by: (c) => Date.parse(c.until), show: (c) => html`<${Left} from=${c.from} until=${c.until} /><br /><small title=${exactly(c.until)}>${onDay(c.until)}</small>${c.fault && html`<br /><small>${c.fault}</small>`}` },
        { name: 'Valid from', by: (c) => Date.parse(c.from), show: (c) => onDay(c.from) },
        { name: 'Issuer', by: (c) => c.issuer, show: (c) => (c.issuer === c.subject ? 'self-signed' : c.issuer) },
        { name: 'Members', show: (c) => c.members.map((m) => html`<span key=${m}><${Member} id=${m} /> </span>`) },
      ]} />`;
    }}<//><//>`;
}

// merge shows a certificate once that several members have.
function merge(list) {
  const all = new Map();
  for (const c of list) {
    const key = [c.store, c.alias, c.subject, c.issuer, c.until].join('\n');
    if (!all.has(key)) all.set(key, { ...c, members: [] });
    all.get(key).members.push(c.member);
  }
  return [...all.values()];
}

// Left has the thresholds of the alarm certificate_expires, which are lower for a short-lived certificate.
function Left({ from, until }) {
  const left = Date.parse(until) - Date.now(), lifetime = Date.parse(until) - Date.parse(from);
  const days = Math.floor(left / DAY);
  const tone = left <= Math.min(7 * DAY, lifetime / 12) ? 'bad' : left <= Math.min(30 * DAY, lifetime / 4) ? 'warn' : 'good';
  return html`<span class=${`state ${tone}`} data-days=${days}>${days < 0 ? 'expired' : days === 0 ? 'expires today' : `${days} days left`}</span>`;
}
