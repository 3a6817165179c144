// What can be done without a mouse.

import { html, useEffect } from './html.js';
import { confirm } from './dialog.js';
import { go, to } from './route.js';

const typing = (e) => e.target.closest?.('input, select, textarea, dialog');

/** Listens for the shortcuts of pages: g and the letter that each has. */
export function useKeys(pages) {
  useEffect(() => {
    let first = '';
    const f = (e) => {
      if (typing(e) || e.ctrlKey || e.metaKey || e.altKey) return;
      const page = first === 'g' && pages.find(([, , letter]) => letter === e.key);
      first = e.key;
      if (page) go(to(page[0]));
      else if (e.key === '/') { e.preventDefault(); document.getElementById('search')?.focus(); }
      else if (e.key === '?') help(pages);
    };
    addEventListener('keydown', f);
    return () => removeEventListener('keydown', f);
  }, [pages.length]);
}

export const help = (pages) => confirm({
  title: 'Keyboard shortcuts',
  button: 'Close',
  only: true,
  body: () => html`<dl class="keys" data-test="keys">
    <div><dt><kbd>/</kbd></dt><dd>Find a member, service, address or client</dd></div>
    <div><dt><kbd>?</kbd></dt><dd>This list</dd></div>
    <div><dt><kbd>Esc</kbd></dt><dd>Leave a dialog or the search</dd></div>
    ${pages.map(([id, name, letter]) => html`<div key=${id}><dt><kbd>g</kbd> <kbd>${letter}</kbd></dt><dd>${name}</dd></div>`)}</dl>`,
  run: async () => {},
});
