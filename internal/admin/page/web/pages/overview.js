// The page on the wall: is all well, and if not, what to do.

import { Fragment, html } from '../html.js';
import { Alarm, Card, Dot, Empty, Events, For, Missing, Share, State, alarmKey, sentence } from '../parts.js';
import { Chart, Range, Spark } from '../chart.js';
import { byteRate, bytes, clock, count, delay, list, many, percent, rate } from '../format.js';
import { colourOf, isConnected, live, nameOf, stateOf, total, useLive, worst } from '../live.js';
import { to } from '../route.js';

const ORDER = ['up', 'full', 'starting', 'draining', 'stopping', 'failed', 'left'];

const MOST = 3; // alarms that leave room for the figures

export function Overview() {
  const { cluster, events } = useLive();
  return html`
    ${isConnected() ? html`<${Banner} cluster=${cluster} />` : html`<${Unknown} />`}
    ${cluster.alarms.length > 0 && html`
      <ul class="alarms" aria-label="Alarms" data-test="alarms">${cluster.alarms.slice(0, MOST).map((a) => html`<${Alarm} key=${alarmKey(a)} of=${a} />`)}
        ${cluster.alarms.length > MOST && html`<li><a href="#/events">${many(cluster.alarms.length - MOST, 'more alarm')}</a></li>`}</ul>`}
    <${Missing} of=${uncounted(cluster.members)} />
    <${Figures} />
    <section aria-label="Members" class="tiles">${cluster.members.map((m) => html`<${Tile} key=${m.id} of=${m} />`)}</section>
    <${Card} title="History" tools=${html`<${Range} />`}>
      <div class="charts">
        <${Chart} title="Open sessions and requests" figure="sessions" unit=${count} />
        <${Chart} title="New sessions per second" figure="newSessions" unit=${rate} />
        <${Chart} title="Requests per second" figure="requests" unit=${rate} />
        <${Chart} title="5xx responses per second" figure="serverErrors" unit=${rate} />
        <${Chart} title="Outbound traffic" figure="bytesOut" unit=${byteRate} />
        <${Chart} title="CPU" note="of all cores" figure="cpu" unit=${percent} />
      </div>
    <//>
    <${Card} title="Recent events" tools=${html`<a href="#/events">All events</a>`}>
      ${events.length ? html`<${Events} of=${events.slice(0, 8)} />` : html`<${Empty}>No events since the members started.<//>`}
    <//>`;
}

const Unknown = () => html`
  <header class="banner off">
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d="M8.5 9a3.5 3.5 0 1 1 5.5 2.9c-1.2.8-2 1.2-2 2.6M12 18h.01" /></svg>
    <div><h1><span id="sentence" data-test="sentence">The state of the cluster is unknown</span></h1><p>The figures below are from ${clock(live.updated)}.</p></div>
  </header>`;

function Banner({ cluster: c }) {
  const bad = c.alarms.some((a) => a.severity === 'critical') || c.states?.failed > 0;
  const worry = bad || c.alarms.some((a) => a.severity === 'warning');
  const failed = c.states?.failed ?? 0;
  const headline = failed ? `${failed} of ${many(c.members.length - (c.states.left ?? 0), 'member')} ${failed === 1 ? 'has' : 'have'} failed` : c.sentence;
  return html`
    <header class=${`banner ${bad ? 'bad' : worry ? 'warn' : 'good'}`}>
      <svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d=${worry ? 'M12 6v7M12 17.5h.01' : 'M6.5 12.5l3.7 3.7 7.5-8'} /></svg>
      <div>
        <h1><span id="sentence" data-test="sentence">${headline}</span></h1>
        <p>${c.name && html`<b>${c.name}</b> · `}${c.alarms.length ? html`<b class="worry">${many(c.alarms.length, 'alarm')}</b>` : 'no alarms'}${differences(c.members)}</p>
      </div>
      <ul class="states" aria-label="Members by state">${ORDER.filter((s) => c.states?.[s]).map((s) => html`
        <li key=${s}><${State} of=${s} count=${c.states[s]} /></li>`)}</ul>
    </header>`;
}

// differences tells of members that do not run the same.
function differences(members) {
  const running = members.filter((m) => !['failed', 'left'].includes(m.state));
  const versions = [...new Set(running.map((m) => m.version).filter(Boolean))];
  const configurations = new Set(running.map((m) => m.process?.configHash).filter(Boolean));
  return html`
    ${versions.length === 1 && ` · version ${versions[0]}`}
    ${versions.length > 1 && html` · <a href="#/about">different versions: ${list(versions)}</a>`}
    ${configurations.size > 1 && html` · <a href="#/configuration?view=differences">configurations differ</a>`}`;
}

/** @param {{ id: string, state: string, silent?: string }[]} members */
const uncounted = (members) => members.filter((m) => m.state === 'failed' || (m.silent && m.state !== 'left'))
  .map((m) => ({ member: m.id, reason: 'the totals below lack its sessions and traffic' }));

function Figures() {
  const { history, cluster } = useLive();
  const ids = cluster.members.map((m) => m.id);
  const figure = (name, href, value, note, values, colour) => html`
    <a class="figure" href=${href} data-test=${`figure-${name.split(' ')[0].toLowerCase()}`}>
      <h2>${name}</h2><p class="value">${value}</p><p class="about">${note}</p><${Spark} values=${values} colour=${colour} /></a>`;
  return html`<section class="figures" aria-label="The cluster now">
    ${figure('Sessions and requests', '#/sessions', count(total('sessions')), isConnected() ? 'open now' : 'open at the last update', history.sum(['sessions'], ids))}
    ${figure('New sessions', '#/sessions?sort=-opened', rate(total('newSessions')), 'per second', history.sum(['newSessions'], ids))}
    ${figure('Requests', '#/services', rate(total('requests')), 'per second', history.sum(['requests'], ids))}
    ${figure('5xx responses', '#/services', rate(total('serverErrors')), 'per second', history.sum(['serverErrors'], ids), 'var(--bad)')}
    ${figure('Redirects', '#/balancer', rate(total('redirects')), 'per second', history.sum(['redirects'], ids))}
    ${figure('Traffic', '#/services', byteRate(total('bytesIn', 'bytesOut')),
      html`<span title="from clients">in ${bytes(total('bytesIn'))}</span> · <span title="to clients">out ${bytes(total('bytesOut'))}</span>`,
      history.sum(['bytesIn', 'bytesOut'], ids))}
    ${figure('Refused', '#/refusals', rate(total('refused')), 'per second', history.sum(['refused'], ids), 'var(--bad)')}
    ${figure('Handshake latency', '#/members', delay(worst('handshakeP99') || null), 'p99', history.max('handshakeP99', ids))}
  </section>`;
}

function Tile({ of: m }) {
  const now = live.now.get(m.id), f = m.figures;
  const gone = ['failed', 'left'].includes(m.state);
  return html`
    <a class=${`tile ${gone ? 'gone' : ''}`} href=${to(['members', m.id])} data-test="member-tile" data-member=${m.id} data-state=${stateOf(m)} style=${{ '--c': colourOf(m.id) }}>
      <h2><${Dot} member=${m.id} />${nameOf(m)}</h2><${State} of=${stateOf(m)} />
      ${gone ? html`<p class="about wide">${m.paused ? 'Accepts connections but does not respond' : m.state === 'failed' ? 'Unreachable' : 'Left'} <${For} since=${m.since} /></p>` : html`
        <${Fragment}>
          <p class="value">${count(f?.sessions ?? m.sessions)} <small>${(f?.sessions ?? m.sessions) === 1 ? 'session' : 'sessions'}</small></p>
          <${Spark} values=${live.history.line('sessions', m.id)} colour=${colourOf(m.id)} />
          ${f ? html`<dl>
            <div><dt>CPU</dt><dd><${Share} of=${f.cpu} text=${percent(f.cpu)} colour=${colourOf(m.id)} /></dd></div>
            <div><dt>Memory</dt><dd>${f.memoryLimit ? html`<${Share} of=${f.memory / f.memoryLimit} text=${bytes(f.memory)} colour=${colourOf(m.id)} />` : bytes(f.memory)}</dd></div>
            <div><dt>New sessions/s</dt><dd>${rate(now?.newSessions)}</dd></div></dl>` : html`<p class="about wide">${sentence(m.silent || 'no metrics yet')}</p>`}
        <//>`}
    </a>`;
}
