// What can be done to members.

import { html } from './html.js';
import { confirmAction, send } from './action.js';
import { path } from './api.js';
import { act } from './dialog.js';
import { mayChange, nameOf } from './live.js';

/** @typedef {{ id: string, state: string, shuttingDown?: boolean }} Member */

const DEADLINES = [['', 'none'], ['5m', '5 minutes'], ['15m', '15 minutes'], ['1h', '1 hour']];

/** @param {Member} m @param {string} what @param {object} [body] */
const request = (m, what, body) => ({ where: path(['members', m.id, what]), body });

/** The choice of a drain's deadline. @param {import('./action.js').Form} form */
export const Deadlines = ({ options, set }) => html`
  <fieldset><legend>Deadline for connected clients</legend>
    ${DEADLINES.map(([v, text]) => html`<label class="check" key=${v}><input type="radio" name="deadline" value=${v} checked=${options.deadline === v} onChange=${() => set({ deadline: v })} /> ${text}</label>`)}
  </fieldset>`;

/** @param {Member} m */
const drain = (m) => confirmAction({
  title: `Drain ${nameOf(m)}?`,
  button: 'Drain',
  options: { deadline: '' },
  choices: Deadlines,
  request: (o) => request(m, 'drain', { deadline: o.deadline, force: o.force }),
});

/** @param {Member} m */
const shutdown = (m) => confirmAction({ title: `Shut down ${nameOf(m)}?`, button: 'Shut down', danger: true, request: () => request(m, 'shutdown') });

/** @param {Member} m */
const forget = (m) => confirmAction({ title: `Forget ${nameOf(m)}?`, button: 'Forget', request: () => request(m, 'forget') });

/** The buttons for a member; none for operators who may only look. @param {{ of: Member, all?: boolean }} props */
export function Steering({ of: m, all }) {
  if (!mayChange()) return null;
  if (['failed', 'left'].includes(m.state)) return html`<button type="button" class="quiet" data-test="forget" onClick=${() => forget(m)}>Forget</button>`;
  if (m.shuttingDown || m.state === 'stopping') return html`<small data-test="shutting-down">shutting down</small>`;
  return html`
    ${m.state === 'draining'
      ? html`<button type="button" class="quiet" data-test="undrain" onClick=${() => act(() => send(request(m, 'undrain')))}>Undrain</button>`
      : html`<button type="button" class="quiet" data-test="drain" onClick=${() => drain(m)}>Drain</button>`}
    ${all && html`<button type="button" class="quiet risky" data-test="shutdown" onClick=${() => shutdown(m)}>Shut down</button>`}`;
}
