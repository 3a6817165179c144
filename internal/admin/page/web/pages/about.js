// What runs, who is looking, and what else there is.

import { html } from '../html.js';
import { Ago, Card, Head, Member, Table } from '../parts.js';
import { nameOf, useLive } from '../live.js';
import { Facts } from './members.js';

const ROLES = { viewer: 'viewer (read-only)', administrator: 'administrator (full access)' };

export function About() {
  const { cluster, operator: o } = useLive();
  return html`
    <${Head} title="About" note="kzfast, a WebSocket gateway" />
    <${Card} title="Versions"><${Table} label="Versions" rows=${cluster.members} keyOf=${(m) => m.id} columns=${[
      { name: 'Member', by: nameOf, kind: 'title', show: (m) => html`<${Member} id=${m.id} />` },
      { name: 'Version', by: (m) => m.version, show: (m) => m.version || '–' },
      { name: 'Go', show: (m) => m.process?.go ?? '–' },
      { name: 'System', show: (m) => m.process?.system ?? '–' },
      { name: 'Configuration', show: (m) => (m.process ? html`<code title="Identical on members with equivalent configurations">${m.process.configHash.slice(0, 8)}</code>` : '–') },
      { name: 'Uptime', show: (m) => html`<${Ago} at=${m.started} words="" />` },
    ]} /><//>
    <div class="columns">
      <${Card} title="You"><${Facts} of=${[['Name', o.name], ['Role', ROLES[o.role] ?? o.role], ['Authenticated via', o.via], ['From', o.from]]} /><//>
      <${Card} title="API and CLI"><ul class="plain">
        <li><a href="api/v1/cluster">api/v1/cluster</a>: what this page shows, as JSON</li>
        <li><code>kzfast members</code>, <code>sessions</code>, <code>top</code>: the same in a terminal</li>
        <li><code>/metrics</code> on the admin address: for Prometheus</li></ul><//>
    </div>
    <${Card} title="Built with"><p>Preact, htm and uPlot. <a href="lib/licences.txt">Licences</a></p><//>`;
}
