// The configuration in effect on each member, and where members differ.

import { html, useMemo } from '../html.js';
import { Answer, Card, Choice, Empty, Find, Head, Member, Table, matches } from '../parts.js';
import { path, useAnswer } from '../api.js';
import { count, many } from '../format.js';
import { live, memberOf, nameOf } from '../live.js';
import { amend, to } from '../route.js';

export function Configuration({ route }) {
  const get = (name) => route.query.get(name) ?? '';
  const view = get('view'), search = get('find');
  const set = (changes) => amend(to('configuration', { view, find: search, member: get('member'), all: get('all'), ...changes }));
  const differences = useAnswer(path(['config', 'diff']), 10);
  return html`
    <${Head} title="Configuration" note="The effective configuration, without secrets">
      <${Choice} label="View" value=${view} onChoose=${(v) => set({ view: v })}
        options=${[['', 'Effective'], ['differences', html`Differences${differences.data?.items.length > 0 && html` <b class="badge">${differences.data.items.length}</b>`}`]]} />
      <${Find} label="Setting or value" test="find-setting" value=${search} onFind=${(v) => set({ find: v })} />
    <//>
    ${view ? html`<${Answer} of=${differences}>${(a) => html`<${Differences} of=${a.items.concat(a.backends ?? [])} missing=${a.missing} search=${search} />`}<//>`
      : html`<${InEffect} member=${get('member')} search=${search} all=${get('all')} set=${set} />`}`;
}

function InEffect({ member, search, all, set }) {
  const answer = useAnswer(path('config'), 30);
  return html`<${Answer} of=${answer}>${(a) => {
    const names = a.items.map((c) => [c.member, nameOf(memberOf(c.member) ?? { id: c.member })]).sort((x, y) => x[1].localeCompare(y[1]));
    const c = a.items.find((x) => x.member === (memberOf(member)?.id ?? member)) ?? a.items.find((x) => memberOf(x.member)?.self) ?? a.items[0];
    if (!c) return html`<${Empty}>No member reported its configuration.<//>`;
    return html`<${Card} title=${html`<code>${c.file}</code>`} note=${c.kindSummary && `A ${c.kindSummary}`} tools=${html`
        <label class="check"><input type="checkbox" checked=${!!all} onChange=${(e) => set({ all: e.target.checked ? 'yes' : '' })} /> show defaults</label>
        ${names.length > 1 && html`<${Choice} label="Member" options=${names} value=${c.member} onChoose=${(id) => set({ member: id })} />`}`}>
      ${all ? html`<${WithDefaults} key=${c.member} of=${c} search=${search} />` : html`<${Settings} of=${c.settings} search=${search} />`}<//>`;
  }}<//>`;
}

function WithDefaults({ of, search }) {
  const answer = useAnswer(path(['config', 'defaults'], { member: of.member }), 30);
  return html`<${Answer} of=${answer}>${(a) => html`<${Settings} of=${(of.settings ?? []).concat(a.items[0]?.settings ?? [])} search=${search} all />`}<//>`;
}

// Settings are grouped by the first part of their path: a service, a realm, the cluster.
function Settings({ of, search, all }) {
  const groups = useMemo(() => {
    const shown = of.filter((s) => (all || s.line) && matches(search, s.path, s.value));
    return Object.entries(Object.groupBy(shown, (s) => s.path.split('/')[0]));
  }, [of, search, all]);
  if (!groups.length) return html`<${Empty}>No setting matches.${!all && ' Defaults are not searched unless they are shown.'}<//>`;
  return groups.map(([name, settings]) => html`
    <details class="group" key=${name} open=${!!search || groups.length < 12}>
      <summary><b>${name}</b> <small>${many(settings.length, 'setting')}</small></summary>
      <dl class="settings">${settings.map((s) => html`
        <div key=${s.path}><dt>${s.path.slice(name.length + 1) || name}</dt><dd><code>${s.value || ' '}</code></dd><small>${s.line ? `line ${count(s.line)}` : 'default'}</small></div>`)}</dl>
    </details>`);
}

function Differences({ of, missing, search }) {
  const shown = of.filter((d) => matches(search, d.path, Object.values(d.values)));
  if (!of.length && missing?.length) return html`<${Card}><${Empty}>No differences found, but not all members could be compared.<//><//>`;
  if (!of.length) return html`<${Card}><${Empty} good>All members have the same configuration, apart from their own addresses and names.<//><//>`;
  if (!shown.length) return html`<${Card}><${Empty}>No difference matches.<//><//>`;
  return html`<${Card} title=${many(shown.length, 'setting differs', 'settings differ')} note="Members should differ only in per-host settings, and in backends where you intend it. Correct the file on the member that deviates, and reload it.">
    <${Table} label="Differences" rows=${shown} keyOf=${(d) => d.path} columns=${[
      { name: 'Setting', by: (d) => d.path, kind: 'title', show: (d) => d.path },
      ...live.cluster.members.filter((m) => of.some((d) => m.id in d.values)).map((m) => ({
        id: m.id, name: nameOf(m), head: html`<${Member} id=${m.id} />`, show: (d) => (m.id in d.values ? html`<code>${d.values[m.id] || ' '}</code>` : html`<small>not set</small>`),
      })),
    ]} /><//>`;
}
