// Questions before a change, and the sentence that says what it did.

import { html, useEffect, useRef, useState } from './html.js';
import { isConnected, memberOf, nameOf } from './live.js';
import { Trouble, sentence } from './parts.js';

let showDialog = () => {}, showNote = () => {};

/**
 * Asks before something is done. body is shown as a component that gets the options so
 * far and a function to change them; run gets the options and gives the API's answer.
 */
export const confirm = (question) => showDialog({ options: {}, ...question });

/** Says what has been done. */
const note = (text, bad = false) => showNote({ text, bad, at: Date.now() });

/** Does something that needs no question, and says what came of it. */
export async function act(run) {
  try {
    told(await run());
  } catch (e) {
    note([e.message, e.detail].filter(Boolean).join(' '), true);
  }
}

/** Shows the gateway's account of an action. @param {import('./action.js').Done} [done] */
function told(done) {
  if (!done?.text) return;
  const problems = [...(done.warnings ?? []), ...(done.missing ?? []).map((m) => `Not done on ${nameOf(memberOf(m.member) ?? { id: m.member })}: ${m.reason}`)];
  note([done.text, ...problems].map(sentence).join(' '), problems.length > 0 || done.down);
}

export function Dialogs() {
  const [question, set] = useState(null);
  const [said, say] = useState(null);
  showDialog = set;
  showNote = say;
  useEffect(() => {
    if (!said) return undefined;
    const t = setTimeout(() => say(null), said.bad ? 12_000 : 6000);
    return () => clearTimeout(t);
  }, [said]);
  return html`
    ${question && html`<${Dialog} ...${question} close=${() => set(null)} />`}
    <div class="notes" role="status" data-test="note">${said && html`<p class=${said.bad ? 'bad' : ''}>${said.text}</p>`}</div>`;
}

function Dialog({ title, body: Body, button, danger, options: first, ready = () => true, run, only, close }) {
  const box = useRef();
  const [options, set] = useState(first);
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState(null);
  const isBlocked = !only && !isConnected();
  useEffect(() => { box.current.showModal(); }, []);
  const go = async (e) => {
    e.preventDefault();
    setBusy(true);
    try {
      told(await run(options));
      box.current.close();
    } catch (problem) {
      setError(problem);
      setBusy(false);
    }
  };
  return html`
    <dialog ref=${box} aria-labelledby="dialog-title" data-test="dialog" onClose=${close} onClick=${(e) => e.target === box.current && box.current.close()}>
      <form onSubmit=${go}>
        <h2 id="dialog-title">${title}</h2>
        <${Body} options=${options} set=${(o) => { setError(null); set({ ...options, ...o }); }} />
        <${Trouble} error=${error} />
        ${isBlocked && html`<p class="trouble" role="alert" data-test="blocked"><strong>No connection to the cluster.</strong> This dialog may be out of date. You can confirm when the page has reconnected.</p>`}
        <div class="buttons">
          ${!only && html`<button type="button" class="quiet" data-test="cancel" autofocus=${danger} onClick=${() => box.current.close()}>Cancel</button>`}
          <button type="submit" class=${danger ? 'danger' : ''} data-test="confirm" disabled=${busy || isBlocked || !ready(options)}>${busy ? 'Please wait…' : button}</button>
        </div>
      </form>
    </dialog>`;
}
