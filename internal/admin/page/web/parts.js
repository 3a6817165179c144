// Pieces that pages are made of.

import { html, useState } from './html.js';
import { useAnswer } from './api.js';
import { ago, clock, exactly, span } from './format.js';
import { colourOf, isConnected, live, memberOf, nameOf } from './live.js';
import { to } from './route.js';

/** The head of a page: its name, what it is about, and what can be done. */
export const Head = ({ title, note, test, children }) => html`
  <header class="head">
    <div><h1 data-test=${test}>${title}</h1>${note && html`<p>${note}</p>`}</div>
    ${children && html`<div class="tools">${children}</div>`}
  </header>`;

export const Card = ({ title, note, tools, kind = '', children, ...more }) => html`
  <section class=${`card ${kind}`} ...${more}>
    ${(title || tools) && html`<div class="cardhead"><h2>${title}</h2>${note && html`<p>${note}</p>`}${tools && html`<div class="tools">${tools}</div>`}</div>`}
    ${children}
  </section>`;

const TONES = {
  up: 'good', well: 'good', active: 'good', starting: 'busy', full: 'warn', draining: 'warn', stopping: 'warn', withdrawn: 'warn',
  disabled: 'off', drained: 'off', stopped: 'off', left: 'off', skipped: 'off', failed: 'bad', down: 'bad', ejected: 'bad',
  paused: 'bad', failing: 'bad', impaired: 'warn', unsteady: 'warn', faulty: 'warn', slow: 'warn',
  silent: 'warn', suspect: 'warn', avoided: 'warn', missing: 'bad', refused: 'bad',
  info: 'off', warning: 'warn', critical: 'bad',
};
const WORDS = { ejected: 'no connection', info: 'note' };

const SEVERITIES = ['info', 'warning', 'critical']; // of what has happened, so they do not go out of date

/** A state as a word; its colour is never the only sign. Without a connection, every state is unknown. */
export function State({ of, count = 0, title }) {
  if (!isConnected() && !SEVERITIES.includes(of)) [of, title] = ['unknown', `At ${clock(live.updated)} it was: ${WORDS[of] ?? of}`];
  return html`<span class=${`state ${TONES[of] ?? 'off'}`} title=${title}>${count > 0 && html`<b>${count}</b> `}${WORDS[of] ?? of}</span>`;
}

export const Dot = ({ member }) => html`<i class="dot" style=${{ '--c': colourOf(member) }} aria-hidden="true"></i>`;

/** A member's name with its colour, as a link to it. */
export function Member({ id, plain }) {
  const m = memberOf(id);
  const name = m ? nameOf(m) : id;
  const inside = html`<${Dot} member=${id} />${name}`;
  return plain || !m ? html`<span class="member" title=${id}>${inside}</span>` : html`<a class="member" title=${m.id} href=${to(['members', m.id])}>${inside}</a>`;
}

/** How long ago something was; the exact time is the title. Without words it is a duration, which stops at the last update. */
export const Ago = ({ at, words = ' ago' }) => {
  const s = ago(at), unseen = words || isConnected() ? 0 : (Date.now() - live.updated) / 1000;
  return s === null ? '–' : html`<time title=${exactly(at)}>${span(s - unseen)}${words}</time>`;
};
/** For how long something has been so; nothing when that is not known. */
export const For = ({ since }) => isConnected() && ago(since) !== null && html`for <${Ago} at=${since} words="" />`;
export const At = ({ at }) => html`<time title=${exactly(at)}>${clock(at)}</time>`;

export const Empty = ({ children, good }) => (isConnected()
  ? html`<p class=${`empty ${good ? 'good' : ''}`}>${children}</p>`
  : html`<p class="empty">At the last update: ${children}</p>`);

/** What went wrong and what to do; nothing when all is well. */
export const Trouble = ({ error }) => error && html`
  <div class="trouble" role="alert"><strong>${sentence(error.message)}</strong>${error.detail && html` <span>${sentence(error.detail)}</span>`}</div>`;

/** Members whose part of an answer is missing. */
export const Missing = ({ of }) => of?.length > 0 && html`
  <div class="trouble mild" role="status">${of.map((m) => html`<div key=${m.member}><strong>${nameOf(memberOf(m.member) ?? { id: m.member })} is not included.</strong> <span>${sentence(m.reason)}</span></div>`)}</div>`;

/** The members whose alarms, events and refusals are missing from the live stream. */
export const Unheard = () => html`<${Missing} of=${useAnswer('alarms', 5).data?.missing} />`;

/** The frame of an answer: waiting, trouble, or what came. */
export function Answer({ of, children }) {
  if (!of.data) return of.error ? html`<${Trouble} error=${of.error} />` : html`<div class="waiting" role="status"><span class="hidden">Loading</span></div>`;
  return html`<${Trouble} error=${of.error} />${of.error && html`<p class="outdated">The data below is from ${clock(of.at)}.</p>`}<${Missing} of=${of.data.missing} />${children(of.data)}`;
}

export const Find = ({ value, onFind, label = 'Search', test }) => html`
  <label class="find"><span class="hidden">${label}</span>
    <input type="search" value=${value} placeholder=${label} data-test=${test} spellcheck=${false} autocomplete="off" onInput=${(e) => onFind(e.target.value)} /></label>`;

/** Whether all words of a search are in one of the texts. */
export function matches(search, ...texts) {
  const all = texts.flat(9).join(' ').toLowerCase();
  return search.toLowerCase().split(/\s+/).every((w) => all.includes(w));
}

/** A choice of a few, as buttons side by side. */
export const Choice = ({ label, options, value, onChoose }) => html`
  <div class="choice" role="group" aria-label=${label}>
    ${options.map(([v, name]) => html`<button type="button" key=${v} aria-pressed=${v === value} onClick=${() => onChoose(v)}>${name}</button>`)}
  </div>`;

/** A part of a whole as a bar with its figure. */
export const Share = ({ of, text, colour }) => html`
  <span class="share"><span class="bar" aria-hidden="true"><i style=${{ width: `${Math.round(1000 * (of || 0)) / 10}%`, '--c': colour ?? 'var(--accent)' }}></i></span><span>${text}</span></span>`;

/**
 * A table that becomes cards on a phone. Columns: name, show(row), and if wanted by(row)
 * to sort by, num for figures, wide for text. sort and onSort are for lists that
 * the cluster sorts.
 */
export function Table({ columns, rows, keyOf, label, sort, onSort, first, test, tone }) {
  const [own, setOwn] = useState(first ?? '');
  const by = onSort ? sort : own;
  columns = columns.filter(Boolean);
  const turn = (c) => {
    const id = c.id ?? c.name, down = by === `-${id}` || (by !== id && c.num);
    (onSort ?? setOwn)(by === `-${id}` || by === id ? (by === id ? `-${id}` : id) : down ? `-${id}` : id);
  };
  if (!onSort && own) {
    const c = columns.find((x) => (x.id ?? x.name) === own.replace(/^-/, ''));
    if (c?.by) {
      const factor = own.startsWith('-') ? -1 : 1;
      rows = [...rows].sort((a, b) => factor * compare(c.by(a), c.by(b)));
    }
  }
  return html`
    <div class="scroll"><table aria-label=${label} data-test=${test}>
      <thead><tr>${columns.map((c) => html`
        <th key=${c.id ?? c.name} scope="col" class=${c.num ? 'num' : ''} aria-sort=${ariaSort(by, c)}>
          ${c.by ? html`<button type="button" onClick=${() => turn(c)}>${c.name}<span class="arrow" aria-hidden="true"></span></button>` : c.head ?? c.name}
        </th>`)}</tr></thead>
      <tbody>${rows.map((r) => html`
        <tr key=${keyOf(r)} class=${tone?.(r) ?? ''}>${columns.map((c) => html`
          <td key=${c.id ?? c.name} data-label=${c.quiet ? null : c.name} class=${`${c.num ? 'num' : ''} ${c.kind ?? ''}`}>${c.show(r)}</td>`)}</tr>`)}</tbody>
    </table></div>`;
}

const ariaSort = (by, c) => (by === (c.id ?? c.name) ? 'ascending' : by === `-${c.id ?? c.name}` ? 'descending' : undefined);
const compare = (a, b) => (typeof a === 'string' ? a.localeCompare(b, 'en', { numeric: true }) : (a ?? -1) - (b ?? -1));

/** An alarm with what to do. */
export const Alarm = ({ of }) => html`
  <li class=${`alarm ${of.severity}`} data-test="alarm">
    <${State} of=${of.severity} />
    <div><strong>${sentence(of.text, { name: of.about })}</strong>${of.remedy && html`<p>${sentence(of.remedy)}</p>`}
      ${of.each?.some((a) => a.text !== of.text || a.remedy !== of.remedy) && html`<details><summary>On each member</summary>${of.each.map((a) => html`
        <p key=${a.member}><${Member} id=${a.member} /> ${sentence(a.text, { name: of.about })} ${a.remedy !== of.remedy && sentence(a.remedy)}</p>`)}</details>`}</div>
    <small>${of.members.map((m) => html`<${Member} key=${m} id=${m} />`)}<span><${For} since=${of.since} /></span></small>
  </li>`;

export const alarmKey = (a) => `${a.name} ${a.about} ${a.text}`;

/** Names that begin messages in any cluster. */
const FIXED_NAMES = ['kzfast', 'localhost'];

/**
 * Turns a message of the API into a sentence. Its first word is capitalized if it has only lower-case letters and is
 * not a name: that of a member or of the operator, or one that the caller gives.
 * @param {string | undefined} text
 * @param {{ name?: string }} [about] name is what the message is about, and may begin with
 * @returns {string | undefined}
 */
export function sentence(text, { name = '' } = {}) {
  if (!text) return text;
  const names = [...FIXED_NAMES, name.split(' ')[0], live.operator?.name, ...(live.cluster?.members.map(nameOf) ?? [])];
  const capitalize = (/** @type {string} */ word) => (names.includes(word) ? word : word[0].toUpperCase() + word.slice(1));
  return text.replace(/^[a-z]+(?=[ ,;]|$)/, capitalize) + (/[.!?]$/.test(text) ? '' : '.');
}

/** An operator's action begins with the operator's name. @param {{ kind: string, text: string }} e */
const eventText = (e) => sentence(e.text.replace(/^cleared:/, 'Cleared:'), { name: e.kind === 'mgmt.action' ? e.text : '' });

/**
 * The reason beside a state, without the state's word: "drained" and "by an operator".
 * @param {{ state: string, of?: string }} props
 */
export const Reason = ({ state, of }) => of && html` <small>${of.replace(new RegExp(`^${state}:? `), '')}</small>`;

/** What happened, newest first. */
export const Events = ({ of }) => html`
  <ol class="events">${of.map((e) => html`
    <li key=${`${e.member} ${e.seq} ${e.at}`} class=${e.severity}>
      <${At} at=${e.at} /><${State} of=${e.severity} />
      <div><span>${eventText(e)}${e.count > 1 && html` <b>× ${e.count}</b>`}</span>${e.remedy && html`<p>${sentence(e.remedy)}</p>`}</div>
      <${Member} id=${e.member} /></li>`)}</ol>`;
