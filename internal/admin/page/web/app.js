// The frame around all pages.

import { html, render, useEffect, useRef, useState } from './html.js';
import { many } from './format.js';
import { isConnected, isStale, live, logout, start, useLive } from './live.js';
import { Trouble, alarmKey } from './parts.js';
import { Cut, Link } from './connection.js';
import { Dialogs, act } from './dialog.js';
import { help, useKeys } from './keys.js';
import { Login } from './login.js';
import { Search } from './search.js';
import { to, useRoute } from './route.js';
import { About } from './pages/about.js';
import { Balancer } from './pages/balancer.js';
import { Certificates } from './pages/certificates.js';
import { Checks } from './pages/checks.js';
import { Configuration } from './pages/configuration.js';
import { Events } from './pages/events.js';
import { Members } from './pages/members.js';
import { Overview } from './pages/overview.js';
import { Refusals } from './pages/refusals.js';
import { Services } from './pages/services.js';
import { Sessions } from './pages/sessions.js';
import { ClosedSessions } from './pages/closed.js';
import { Tunnels } from './pages/tunnels.js';

/** @param {{route: {name: string}}} props */
const SessionLists = ({ route }) => html`<${route.name === 'closed' ? ClosedSessions : Sessions} route=${route} />`;

// address, name, shortcut behind g, component, picture on a grid of 24
const PAGES = [
  ['overview', 'Overview', 'o', Overview, 'M4 4h7v8H4zM13 4h7v5h-7zM13 11h7v9h-7zM4 14h7v6H4z'],
  ['members', 'Members', 'm', Members, 'M4 4h16v6H4zM4 14h16v6H4zM7.5 7h.01M7.5 17h.01'],
  ['balancer', 'Balancer', 'b', Balancer, 'M4 12h6M10 12c5 0 4-6 10-6M10 12c5 0 4 6 10 6M17 3l3 3-3 3M17 15l3 3-3 3'],
  ['services', 'Services', 's', Services, 'M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9'],
  ['tunnels', 'Tunnels', 'n', Tunnels, 'M3 20v-8a9 9 0 0 1 18 0v8zM8 20v-7a4 4 0 0 1 8 0v7'],
  ['sessions', 'Sessions', 'c', SessionLists, 'M9 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7zM2.5 20c0-3.6 2.9-6 6.5-6s6.5 2.4 6.5 6M16 4.5a3.5 3.5 0 0 1 0 6M18 14.5c2 .8 3.5 2.7 3.5 5.5'],
  ['configuration', 'Configuration', 'f', Configuration, 'M4 7h9M17 7h3M15 5v4M4 17h3M11 17h9M9 15v4M4 12h16'],
  ['certificates', 'Certificates', 'k', Certificates, 'M12 3l8 3v6c0 4.5-3.3 7.8-8 9-4.7-1.2-8-4.5-8-9V6zM8.5 12l2.5 2.5 4.5-5'],
  ['events', 'Events', 'e', Events, 'M6 16V10a6 6 0 0 1 12 0v6l2 2H4zM10 21h4'],
  ['refusals', 'Refusals', 't', Refusals, 'M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18zM6 6l12 12'],
  ['checks', 'Doctor', 'u', Checks, 'M3 12h4l2.5-6 5 12L17 12h4'],
  ['about', 'About', 'a', About, 'M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18zM12 11v5M12 7.5h.01'],
];

const phase = () => (live.operator === null ? 'login' : live.operator && live.cluster ? 'in' : 'waiting');

function App() {
  const now = useLive(phase), trouble = useLive((l) => l.trouble);
  if (now === 'login') return html`<${Login} />`;
  if (now === 'in') return html`<${Frame} />`;
  return html`<main class="boot"><img src="icon.svg" width="48" height="48" alt="" /><p role="status">Connecting to the cluster…</p><${Trouble} error=${trouble} /></main>`;
}

function Frame() {
  const route = useRoute(), main = useRef(), [menu, setMenu] = useState(false);
  const stale = useLive(isStale);
  useLive(isConnected); // Every page and dialog is drawn again when the connection comes or goes.
  const meets = useLive((l) => l.cluster.members.some((m) => m.meetingPlaces > 0));
  const pages = PAGES.filter(([x]) => meets || x !== 'tunnels');
  useKeys(pages);
  const [id, name, , Page] = PAGES.find(([x]) => x === route.page) ?? PAGES[0];
  const shown = `${id}/${route.name}`, before = useRef(shown);
  useEffect(() => {
    setMenu(false);
    if (before.current === shown) return;
    before.current = shown;
    scrollTo(0, 0);
    main.current.focus({ preventScroll: true });
  }, [shown]);
  return html`
    <a class="skip" href="#main" onClick=${(e) => { e.preventDefault(); main.current.focus(); }}>Skip to content</a>
    <header class="top">
      <button type="button" class="menu" aria-label="Menu" aria-expanded=${menu} aria-controls="nav" data-test="menu" onClick=${() => setMenu(!menu)}><${Icon} d="M4 7h16M4 12h16M4 17h16" /></button>
      <a class="brand" href="#/overview"><img src="icon.svg" width="28" height="28" alt="" /><span>Command Center</span></a>
      <${Search} pages=${pages} />
      <${Link} />
      <${Theme} />
      <${You} top />
    </header>
    <nav id="nav" class=${menu ? 'open' : ''} aria-label="Pages">
      ${pages.map(([x, title, , , d]) => html`<a key=${x} href=${to(x)} data-test=${`nav-${x}`} aria-current=${x === id ? 'page' : undefined} onClick=${() => setMenu(false)}><${Icon} d=${d} /><span>${title}</span>${x === 'events' && html`<${Badge} />`}</a>`)}
      <button type="button" class="link" onClick=${() => help(pages)}>Shortcuts <kbd>?</kbd></button>
      <${You} />
    </nav>
    <main id="main" ref=${main} tabindex="-1" data-page=${id} data-stale=${stale || undefined}><${Cut} /><${Page} key=${id} route=${route} /></main>
    <${Dialogs} />
    <${Voice} page=${name} />`;
}

const Icon = ({ d }) => html`<svg class="icon" viewBox="0 0 24 24" width="20" height="20" aria-hidden="true"><path d=${d} /></svg>`;

function Badge() {
  const n = useLive((l) => (isConnected() ? l.cluster.alarms.length : 0));
  return n > 0 && html`<b class="badge"><span class="hidden">${many(n, 'alarm')}</span><span aria-hidden="true">${n}</span></b>`;
}

const THEMES = { '': ['System', 'M12 3a9 9 0 1 0 0 18zM12 3a9 9 0 0 1 0 18'], light: ['Light', 'M12 16a4 4 0 1 0 0-8 4 4 0 0 0 0 8zM12 2v3M12 19v3M2 12h3M19 12h3M5 5l2 2M17 17l2 2M5 19l2-2M17 7l2-2'], dark: ['Dark', 'M20 14.5A8.5 8.5 0 0 1 9.5 4a8.5 8.5 0 1 0 10.5 10.5z'] };

function Theme() {
  const root = document.documentElement, [theme, set] = useState(root.dataset.theme ?? '');
  const next = { '': 'light', light: 'dark', dark: '' }[theme];
  const turn = () => {
    if (next) root.dataset.theme = next; else delete root.dataset.theme;
    try { localStorage.setItem('kzfast.theme', next); } catch { /* it lasts until the page is closed */ }
    set(next);
  };
  return html`<button type="button" class="bare" data-test="theme" title=${`Theme: ${THEMES[theme][0]}`} aria-label=${`Theme: ${THEMES[theme][0]}. Change to: ${THEMES[next][0]}`} onClick=${turn}><${Icon} d=${THEMES[theme][1]} /></button>`;
}

function You({ top }) {
  const o = useLive((l) => l.operator);
  return o && html`<div class="you"><span data-test=${top && 'role'} title=${o.role === 'viewer' ? 'A viewer has read-only access' : 'An administrator has full access'}>${o.name}<small>${o.role}</small></span>
    ${o.via === 'login' && html`<button type="button" class="quiet" data-test=${top && 'logout'} onClick=${() => act(logout)}>Log out</button>`}</div>`;
}

// Voice tells screen readers of new alarms, and the browser's tab how many there are.
function Voice({ page }) {
  const alarms = useLive((l) => l.cluster.alarms), known = useRef(null), [said, say] = useState('');
  useEffect(() => {
    const fresh = alarms.filter((a) => !known.current?.has(alarmKey(a)));
    if (known.current && fresh.length) say(fresh.map((a) => `Alarm: ${a.text}`).join('. '));
    known.current = new Set(alarms.map(alarmKey));
  }, [alarms]);
  const mark = useLive((l) => l.link === 'cut') ? '(disconnected) ' : alarms.length ? `(${alarms.length}) ` : '';
  useEffect(() => { document.title = `${mark}${page} – ${live.cluster.name || 'Command Center'}`; });
  return html`<div class="hidden" aria-live="assertive" data-test="voice">${said}</div>`;
}

start();
const place = document.getElementById('app');
place.replaceChildren();
render(html`<${App} />`, place);
