// The dialog before an action. What it says about the action comes from the gateway's preview of the same request.

import { html, useEffect, useRef } from './html.js';
import { change, unreachable } from './api.js';
import { confirm } from './dialog.js';
import { isConnected } from './live.js';
import { Missing, Trouble, sentence } from './parts.js';

/**
 * @typedef {{ text: string, details?: string[], warnings?: string[], count?: number, down?: boolean, missing?: { member: string, reason: string }[] }} Done
 * @typedef {{ method?: string, where: string, body?: object }} Request
 * @typedef {{ key: string, askedAt: number, done?: Done, error?: Error }} Preview key identifies the request
 * @typedef {{ force?: boolean, preview?: Preview, [choice: string]: any }} Options
 * @typedef {{ options: Options, set: (o: Options) => void }} Form
 */

const RETRY_MS = 3000;

/** @param {Request} request @returns {Promise<Done>} */
export const send = ({ method = 'POST', where, body }) => change(method, where, body);

/**
 * Stores the preview of request in the options. It asks again after a failure, and after a lost connection.
 * @param {Request} request
 * @param {Form['set']} set
 */
function usePreview(request, set) {
  const key = JSON.stringify(request), latestSet = useRef(set);
  latestSet.current = set;
  useEffect(() => {
    let isCurrent = true;
    /** @type {ReturnType<typeof setTimeout> | undefined} */
    let timer;
    const load = async () => {
      const askedAt = Date.now();
      const result = await send({ ...request, where: `preview/${request.where}` }).then((done) => ({ done }), (error) => ({ error: error.status ? error : unreachable() }));
      if (!isCurrent) return;
      latestSet.current({ preview: { key, askedAt, ...result }, ...('done' in result && { force: false }) });
      if ('error' in result) timer = setTimeout(load, RETRY_MS);
    };
    load();
    return () => { isCurrent = false; clearTimeout(timer); };
  }, [key, isConnected()]);
}

/** @param {{ of?: Preview }} props */
function Consequences({ of: preview }) {
  if (!preview) return html`<p role="status">Checking what will happen…</p>`;
  if (!preview.done) return html`<${Trouble} error=${preview.error} />`;
  const { text, details = [], warnings = [], missing } = preview.done;
  return html`
    <div data-test="consequence">
      ${text && html`<p><b>${sentence(text)}</b></p>`}
      ${details.length > 0 && html`<ul>${details.map((d) => html`<li key=${d}>${sentence(d)}</li>`)}</ul>`}
    </div>
    ${warnings.map((w) => html`<p key=${w} class="trouble" data-test="warning">${sentence(w)}</p>`)}
    <${Missing} of=${missing} />`;
}

/**
 * Asks before an action. The operator has to accept the gateway's warnings, which sets the option force. A preview that
 * fails, or that a member of an earlier release cannot give, does not prevent the action.
 * @param {object} action
 * @param {string} action.title
 * @param {string} action.button
 * @param {boolean} [action.danger]
 * @param {Options} [action.options] the initial choices
 * @param {(form: Form) => any} [action.choices] shows what the action applies to, and the inputs that change the options
 * @param {(options: Options, previewed?: Done) => Request} action.request
 * @param {(previewed?: Done) => boolean} [action.ready]
 * @param {() => void} [action.after] is called when the action has succeeded
 */
export function confirmAction({ choices: Choices, request, ready = () => true, after, ...question }) {
  const toPreview = (/** @type {Options} */ o) => request({ ...o, force: false });
  const previewOf = (/** @type {Options} */ o) => (o.preview?.key === JSON.stringify(toPreview(o)) ? o.preview : undefined);
  /** @param {Form} form */
  function Body({ options, set }) {
    usePreview(toPreview(options), set);
    const preview = previewOf(options);
    return html`
      ${Choices && html`<${Choices} options=${options} set=${set} />`}
      <${Consequences} of=${preview} />
      ${preview?.done?.warnings && html`
        <label class="check"><input type="checkbox" checked=${options.force} onChange=${() => set({ force: !options.force })} data-test="force" /> ${question.button} anyway</label>`}`;
  }
  confirm({
    ...question,
    body: Body,
    ready: (/** @type {Options} */ o) => {
      const preview = previewOf(o), mustAccept = preview?.done?.text && preview.done.warnings;
      return Boolean(preview && (o.force || !mustAccept) && ready(preview.done));
    },
    run: async (/** @type {Options} */ o) => {
      const done = await send(request(o, o.preview?.done));
      after?.();
      return done;
    },
  });
}
