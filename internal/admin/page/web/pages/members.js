// All members, and one in detail.

import { html } from '../html.js';
import { Ago, Alarm, Answer, Card, Empty, Events, For, Head, Member, Share, State, Table, alarmKey, sentence } from '../parts.js';
import { path, useAnswer } from '../api.js';
import { Chart, Range } from '../chart.js';
import { Steering } from '../steering.js';
import { ago, byteRate, bytes, clock, count, delay, exactly, percent, rate, span, success } from '../format.js';
import { colourOf, conditionOf, isConnected, live, mayChange, memberOf, nameOf, stateOf, useLive } from '../live.js';
import { to } from '../route.js';

export const Members = ({ route }) => (route.name ? html`<${Detail} id=${route.name} />` : html`<${All} />`);

function All() {
  const { cluster, now } = useLive();
  const columns = [
    { name: 'Member', by: nameOf, show: (m) => html`<${Member} id=${m.id} />`, kind: 'title' },
    { name: 'State', by: (m) => m.state, show: (m) => html`<${State} of=${stateOf(m)} /> <small><${For} since=${m.since} /></small>${m.avoided && html` <${State} of="avoided" /> <small>${m.avoided}</small>`}` },
    { name: 'Sessions', num: true, by: (m) => m.sessions, show: (m) => (gone(m) ? '–' : count(m.figures?.sessions ?? m.sessions)) },
    { name: 'New/s', num: true, by: (m) => now.get(m.id)?.newSessions, show: (m) => rate(now.get(m.id)?.newSessions) },
    { name: 'Success', num: true, by: (m) => m.success, show: (m) => success(m.success) },
    { name: 'CPU', num: true, by: (m) => m.figures?.cpu, show: (m) => percent(m.figures?.cpu) },
    { name: 'Memory', num: true, by: (m) => m.figures?.memory, show: (m) => bytes(m.figures?.memory) },
    { name: 'Uptime', num: true, by: (m) => ago(m.started), show: (m) => (gone(m) ? '–' : html`<${Ago} at=${m.started} words="" />`) },
    { name: 'Version', kind: 'half', by: (m) => m.version, show: (m) => m.version || '–' },
    { name: 'Connection', by: (m) => m.rtt, show: (m) => link(m) },
    mayChange() && { name: 'Actions', head: html`<span class="hidden">Actions</span>`, quiet: true, kind: 'actions', show: (m) => html`<${Steering} of=${m} />` },
  ];
  return html`
    <${Head} title="Members" note=${`${cluster.name || 'Single gateway'} · connections as seen by ${answering()}`} />
    <${Card}><${Table} label="Members" test="members" columns=${columns} rows=${cluster.members} keyOf=${(m) => m.id} /><//>`;
}

const gone = (m) => ['failed', 'left'].includes(m.state);
const answering = () => nameOf(live.cluster.members.find((m) => m.self) ?? { id: 'this member' });

function link(m) {
  if (!isConnected()) return '–';
  if (m.self) return html`<small>serves this page</small>`;
  if (gone(m)) return '–';
  return m.linked ? `${m.rtt ? delay(m.rtt) : 'connected'}` : html`<${State} of="ejected" />`;
}

function Detail({ id }) {
  const { cluster, history, events } = useLive();
  const m = memberOf(id);
  const services = useAnswer(m && !gone(m) && path('services', { member: m.id }), 5);
  if (!m) return html`<${Head} title="No such member" /><${Empty}>The cluster has no member called <b>${id}</b>. <a href="#/members">All members</a><//>`;
  const f = m.figures, p = m.process, colour = colourOf(m.id);
  const alarms = cluster.alarms.filter((a) => a.members.includes(m.id)), told = events.filter((e) => e.member === m.id).slice(0, 6);
  const two = (a, b) => [{ name: 'in', member: m.id, dash: [5, 4], values: history.line(a, m.id) }, { name: 'out', member: m.id, values: history.line(b, m.id) }];
  const line = (figure) => [{ name: nameOf(m), member: m.id, values: history.line(figure, m.id) }];
  return html`
    <${Head} title=${html`<${Member} id=${m.id} plain /> <${State} of=${stateOf(m)} />`} test="member-name" note=${html`${cluster.name ? m.id : 'A single gateway'}${isConnected() && html` · ${m.state} <${For} since=${m.since} />`}`}>
      ${!gone(m) && html`<a class="button quiet" href=${to('sessions', { filter: `member=${m.id}` })}>Sessions</a>`}
      <${Steering} of=${m} all />
    <//>
    ${m.silent && html`<div class="trouble" role="alert"><strong>This member is not responding.</strong> <span>${sentence(m.silent)}</span></div>`}
    ${alarms.length > 0 && html`<ul class="alarms">${alarms.map((a) => html`<${Alarm} key=${alarmKey(a)} of=${a} />`)}</ul>`}
    ${f && html`<section class="figures small" aria-label="Now">
      ${[['Sessions', count(f.sessions)], ['Connections', count(f.connections)],
        ['CPU', html`<${Share} of=${f.cpu} text=${percent(f.cpu)} colour=${colour} />`],
        ['Memory', html`<${Share} of=${f.memoryLimit ? f.memory / f.memoryLimit : 0} text=${bytes(f.memory)} colour=${colour} />`, f.memoryLimit ? `of ${bytes(f.memoryLimit)}` : 'no limit'],
        ['Open files', html`<${Share} of=${f.filesLimit ? f.files / f.filesLimit : 0} text=${count(f.files)} colour=${colour} />`, f.filesLimit ? `of ${count(f.filesLimit)}` : 'no limit'],
        ['Handshake latency', delay(f.handshakeP99 || null), 'p99'], ['Event loop lag', delay(f.loopLag), 'slowest loop'],
        ['Send queues', bytes(f.queuedBytes), 'buffered for slow clients']].map(([name, value, about]) => html`
        <div class="figure" key=${name}><h2>${name}</h2><p class="value">${value}</p><p class="about">${about}</p></div>`)}
    </section>`}
    <${Card} title="History" tools=${html`<${Range} />`}><div class="charts">
      <${Chart} title="Sessions" lines=${line('sessions')} unit=${count} />
      <${Chart} title="New sessions per second" lines=${line('newSessions')} unit=${rate} />
      <${Chart} title="Traffic" lines=${two('bytesIn', 'bytesOut')} unit=${byteRate} />
      <${Chart} title="Messages per second" lines=${two('messagesIn', 'messagesOut')} unit=${rate} />
      <${Chart} title="CPU" note="of all cores" lines=${line('cpu')} unit=${percent} />
      <${Chart} title="Memory" lines=${line('memory')} unit=${bytes} />
    </div><//>
    <div class="columns">
      <${Card} title="Process"><${Facts} of=${[
        ['Version', m.version], ['Uptime', !gone(m) && html`<${Ago} at=${m.started} words="" />`, exactly(m.started)],
        ['Successful clients', m.success !== undefined && success(m.success)],
        ['Host', p?.host], ['PID', p && `${p.pid}`], ['System', p && `${p.system}, ${p.go}`],
        ['Configuration', p && html`<a href=${to('configuration', { member: m.id })}>${p.config}</a>`],
        ['Clock', p && html`${clock(p.time)}${Math.abs(m.skew) > 0.5 && html` <span class="worry">${span(Math.abs(m.skew))} ${m.skew > 0 ? 'ahead' : 'behind'}</span>`}`],
        ['Instance ID', html`<code>${m.instance}</code>`],
      ]} /><//>
      <${Card} title="Connections between members" note=${`as seen by ${answering()}`}><ul class="links">${cluster.members.filter((x) => !x.self).map((x) => html`
        <li key=${x.id} class=${x.id === m.id ? 'this' : ''}><${Member} id=${x.id} /><span>${link(x)}</span></li>`)}
        ${cluster.members.length < 2 && html`<li>There is no other member.</li>`}</ul><//>
    </div>
    ${!gone(m) && html`<${Card} title="Endpoints"><${Answer} of=${services}>${(a) => html`
      <${Table} label="Addresses" keyOf=${(r) => `${r.service.name} ${r.uri}`} rows=${a.items.flatMap((s) => s.accepts.map((uri) => ({ uri, service: s })))} columns=${[
        { name: 'Address', by: (r) => r.uri, kind: 'title', show: (r) => html`<code>${r.uri}</code>` },
        { name: 'Service', by: (r) => r.service.name, show: (r) => html`<a href=${to(['services', r.service.name])}>${r.service.name}</a>` },
        { name: 'State', by: (r) => conditionOf(r.service), show: (r) => html`<${State} of=${conditionOf(r.service)} title=${r.service.reason ?? r.service.troubles?.join('; ')} />` },
        { name: 'Service sessions', num: true, by: (r) => sessions(r.service), show: (r) => count(sessions(r.service)) },
      ]} />`}<//><//>`}
    ${told.length > 0 && html`<${Card} title="Recent events of this member"><${Events} of=${told} /><//>`}`;
}

const sessions = (s) => Object.values(s.sessions).reduce((a, b) => a + b, 0);

export const Facts = ({ of }) => html`
  <dl class="facts">${of.filter(([, v]) => v || v === 0).map(([name, value, title]) => html`<div key=${name}><dt>${name}</dt><dd title=${title}>${value}</dd></div>`)}</dl>`;
