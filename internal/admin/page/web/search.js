// One field that finds members, services, balanced addresses, pages and clients.

import { html, useEffect, useRef, useState } from './html.js';
import { ask } from './api.js';
import { live, nameOf } from './live.js';
import { matches } from './parts.js';
import { about } from './pages/sessions.js';
import { go, to } from './route.js';

const SHOWN = 8;

export function Search({ pages }) {
  const box = useRef();
  const [words, setWords] = useState(''), [at, setAt] = useState(0), [open, setOpen] = useState(false);
  const [known, setKnown] = useState([]); // services and balanced addresses
  const look = async () => {
    setOpen(true);
    const [services, balancers] = await Promise.all(['services', 'balancer'].map((p) => ask(p).then((a) => a.items ?? [], () => [])));
    setKnown([
      ...[...new Set(services.map((s) => s.name))].map((name) => ({ kind: 'Service', name, href: to(['services', name]) })),
      ...balancers.map((b) => ({ kind: 'Balancer', name: b.uri, href: to(['balancer', b.uri]) })),
    ]);
  };
  const word = words.trim();
  const found = !word ? [] : [
    ...live.cluster.members.map((m) => ({ kind: 'Member', name: nameOf(m), more: m.id, href: to(['members', m.id]) })),
    ...known,
    ...pages.map(([id, name]) => ({ kind: 'Page', name, href: to(id) })),
  ].filter((f) => matches(word, f.name, f.more ?? '')).slice(0, SHOWN).concat({ kind: 'Sessions', name: `of “${word}”`, href: about(word) });
  const leave = () => { setOpen(false); setWords(''); setAt(0); };
  const choose = (f) => { leave(); box.current.blur(); go(f.href); };
  const key = (e) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[e.key];
    if (step && found.length) { e.preventDefault(); setAt((at + step + found.length) % found.length); }
    if (e.key === 'Enter' && found[at]) { e.preventDefault(); choose(found[at]); }
    if (e.key === 'Escape') { leave(); box.current.blur(); }
  };
  useEffect(() => { setAt(0); }, [word]);
  const list = open && found.length > 0;
  return html`
    <div class="search" role="search">
      <input ref=${box} id="search" data-test="search" type="search" placeholder="Search" value=${words} autocomplete="off" spellcheck=${false}
        role="combobox" aria-label="Find a member, service, address or client" aria-expanded=${list} aria-controls="found" aria-activedescendant=${list ? `found-${at}` : undefined}
        onFocus=${look} onBlur=${() => setTimeout(() => setOpen(false), 150)} onInput=${(e) => setWords(e.target.value)} onKeyDown=${key} />
      <kbd aria-hidden="true">/</kbd>
      ${list && html`<ul id="found" role="listbox" aria-label="Found">${found.map((f, i) => html`
        <li key=${f.href} id=${`found-${i}`} role="option" aria-selected=${i === at} onMouseDown=${(e) => { e.preventDefault(); choose(f); }} onMouseEnter=${() => setAt(i)}><small>${f.kind}</small>${f.name}</li>`)}</ul>`}
    </div>`;
}
