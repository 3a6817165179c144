// Alarms that are raised, and what has happened.

import { html } from '../html.js';
import { Alarm, Card, Choice, Empty, Events as List, Find, Head, Unheard, alarmKey, matches } from '../parts.js';
import { many } from '../format.js';
import { memberOf, nameOf, useLive } from '../live.js';
import { amend, to } from '../route.js';

const SHOWN = 200;

export function Events({ route }) {
  const { cluster, events } = useLive();
  const search = route.query.get('find') ?? '', only = route.query.get('only') ?? '';
  const shown = events.filter((e) => (!only || e.severity !== 'info') && matches(search, e.text, e.kind, e.remedy ?? '', e.member, nameOf(memberOf(e.member) ?? { id: '' })));
  return html`
    <${Head} title="Events and alarms" note=${cluster.alarms.length ? many(cluster.alarms.length, 'active alarm') : 'No active alarms'} />
    <${Unheard} />
    ${cluster.alarms.length ? html`<ul class="alarms">${cluster.alarms.map((a) => html`<${Alarm} key=${alarmKey(a)} of=${a} />`)}</ul>` : html`<${Card}><${Empty} good>Nothing needs your attention. An alarm is listed until its cause is gone.<//><//>`}
    <${Card} title="Events" tools=${html`
      <${Choice} label="Events shown" options=${[['', 'All'], ['trouble', 'Warnings']]} value=${only} onChoose=${(v) => amend(to('events', { find: search, only: v }))} />
      <${Find} label="Word or member" value=${search} onFind=${(v) => amend(to('events', { find: v, only }))} />`}>
      ${shown.length ? html`<${List} of=${shown.slice(0, SHOWN)} />` : html`<${Empty}>${events.length ? html`No event matches. <a href="#/events">Show all</a>` : 'No events since the members started.'}<//>`}
      ${shown.length > SHOWN && html`<p class="more">${many(shown.length - SHOWN, 'older event')} not shown. Search to find one.</p>`}
    <//>`;
}
