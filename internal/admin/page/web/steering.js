// What can be done to members, and what has to be known before.

import { html } from './html.js';
import { change, path } from './api.js';
import { act, confirm } from './dialog.js';
import { count, list, many, rate } from './format.js';
import { live, mayChange, nameOf, takesClients } from './live.js';

const DEADLINES = [['', 'on their own'], ['5m', 'within 5 minutes'], ['15m', 'within 15 minutes'], ['1h', 'within an hour']];
const SECONDS = { '5m': 300, '15m': 900, '1h': 3600 };

// pace is how many clients a second a draining member sends away: it spreads them over
// half of the time that it has, and does not go slower than 500 a second (drain/draining).
const pace = (sessions, seconds) => Math.min(sessions, Math.max(500, Math.ceil(sessions / (seconds / 2))));

const steer = (m, what, body) => change('POST', path(['members', m.id, what]), body);

// Heirs says where the clients of a member will go.
function Heirs({ member, deadline, stops }) {
  const m = live.cluster.members.find((x) => x.id === member.id) ?? member;
  const heirs = live.cluster.members.filter((x) => x.id !== m.id && takesClients(x));
  const n = m.figures?.sessions ?? m.sessions, names = list(heirs.map(nameOf));
  const arriving = live.now.get(m.id)?.opened;
  if (!heirs.length) {
    return html`<p class="trouble">No other member takes clients. ${n > 0 && `The ${many(n, 'client')} of ${nameOf(m)} will be unable to reconnect, and new clients will be refused.`}</p>`;
  }
  return html`
    <p data-test="consequence">New clients${arriving >= 0.1 && html` (now <b>${rate(arriving)}</b> per second)`} go to <b>${names}</b> from now on.</p>
    <p>${n === 0 ? 'No client is connected here.'
      : stops || deadline ? html`<b>${many(n, 'client')}</b> ${n === 1 ? 'is' : 'are'} asked to reconnect${deadline && html`, up to <b>${count(pace(n, SECONDS[deadline]))}</b> per second`}. ${heirs.length > 1 ? html`Each of these members gets about <b>${count(Math.ceil(n / heirs.length))}</b> of them.` : html`All go to <b>${names}</b>.`}`
        : html`The <b>${many(n, 'client')}</b> connected here stay until they disconnect.`}</p>`;
}

const alone = (m) => !live.cluster.members.some((x) => x.id !== m.id && takesClients(x));
export const Force = ({ options, set, text }) => html`
  <label class="check"><input type="checkbox" checked=${options.force} onChange=${(e) => set({ force: e.target.checked })} data-test="force" /> ${text}</label>`;

/** The choice of when clients that are connected leave. */
export const Deadlines = ({ options, set }) => html`
  <fieldset><legend>Connected clients leave</legend>
    ${DEADLINES.map(([v, text]) => html`<label class="check" key=${v}><input type="radio" name="deadline" checked=${options.deadline === v} onChange=${() => set({ deadline: v })} /> ${text}</label>`)}
  </fieldset>`;

const drain = (m) => confirm({
  title: `Drain ${nameOf(m)}?`,
  button: 'Drain',
  options: { deadline: '', force: false },
  ready: (o) => o.force || !alone(m),
  body: ({ options, set }) => html`
    <${Deadlines} options=${options} set=${set} />
    <${Heirs} member=${m} deadline=${options.deadline} />
    ${alone(m) && html`<${Force} options=${options} set=${set} text="Drain anyway" />`}`,
  run: (o) => steer(m, 'drain', { deadline: o.deadline, force: o.force }),
});

const shutdown = (m) => confirm({
  title: `Shut down ${nameOf(m)}?`,
  button: 'Shut down',
  danger: true,
  options: { force: false },
  ready: (o) => o.force || !alone(m),
  body: ({ options, set }) => html`
    <${Heirs} member=${m} stops />
    <p>The process exits. It can only be started again on its host, by hand or by a supervisor.</p>
    ${alone(m) && html`<${Force} options=${options} set=${set} text="Shut down anyway" />`}`,
  run: () => steer(m, 'shutdown'),
});

const forget = (m) => confirm({
  title: `Forget ${nameOf(m)}?`,
  button: 'Forget',
  body: () => html`<p>The member is removed from the list and its alarm is cleared. It reappears if it rejoins.</p>`,
  run: () => steer(m, 'forget'),
});

/** The buttons for a member; none for operators who may only look. */
export function Steering({ of: m, all }) {
  if (!mayChange()) return null;
  if (['failed', 'left'].includes(m.state)) return html`<button type="button" class="quiet" data-test="forget" onClick=${() => forget(m)}>Forget</button>`;
  return html`
    ${m.state === 'draining'
      ? html`<button type="button" class="quiet" data-test="undrain" onClick=${() => act(() => steer(m, 'undrain'))}>Undrain</button>`
      : m.state !== 'stopping' && html`<button type="button" class="quiet" data-test="drain" onClick=${() => drain(m)}>Drain</button>`}
    ${all && m.state !== 'stopping' && html`<button type="button" class="quiet risky" data-test="shutdown" onClick=${() => shutdown(m)}>Shut down</button>`}`;
}
