// Several connections at once, and how they are shared out.

import { ReconnectingWebSocket } from './kzfast.js';
import { $, el, member } from './members.js';
import { socketClosed, socketOpened } from './changes.js';

const clients = []; // {socket, dot, lost}
let drawing = false;
let opening = 0;

// A browser holds sockets back when many to one host are being opened.
const AT_ONCE = 3;

/** Fills the panel; each connection begins at uri. */
export function startMany(uri) {
  const range = $('number');
  const set = () => {
    $('number-now').textContent = range.value;
    while (clients.length > range.value) remove();
    while (clients.length < range.value) add();
    next(uri);
  };
  range.addEventListener('input', set);
  $('again').addEventListener('click', () => {
    while (clients.length) remove();
    set();
  });
  set();
}

function add() {
  const dot = el('li');
  $('dots').append(dot);
  clients.push({ dot, socket: null, lost: false });
}

function remove() {
  const c = clients.pop();
  if (c.socket) c.socket.close();
  c.dot.remove();
}

// next connects those that have no client yet, a few at a time.
function next(uri) {
  for (const c of clients) {
    if (opening === AT_ONCE) break;
    if (!c.socket) connect(c, uri);
  }
  draw();
}

function connect(c, uri) {
  opening++;
  let first = true;
  let open = false;
  const now = (isOpen, broken) => {
    if (open) socketClosed(broken);
    if (isOpen) socketOpened();
    open = isOpen;
    c.lost = !isOpen;
    if (first) {
      first = false;
      opening--;
      next(uri);
    }
    draw();
  };
  c.socket = new ReconnectingWebSocket(uri);
  c.socket.onopen = () => now(true, false); // after a move, one is still open
  c.socket.onclose = ({ code, moved }) => { if (!moved) now(false, code !== 1000); };
}

// draw paints once per frame however many connections change.
function draw() {
  if (drawing) return;
  drawing = true;
  setTimeout(() => { drawing = false; paint(); }, 30);
}

function paint() {
  const shares = new Map();
  let connecting = 0;
  let without = 0;
  for (const { socket, dot, lost } of clients) {
    const m = socket?.member ? member(socket.member) : null;
    dot.className = m ? m.tone : lost ? 'lost' : '';
    if (!m && lost) without++;
    else if (!m) connecting++;
    else shares.set(m.name, { ...m, n: (shares.get(m.name)?.n ?? 0) + 1 });
  }
  const sorted = [...shares.values()].sort((a, b) => a.name.localeCompare(b.name));
  $('shares').replaceChildren(...sorted.map((m) => {
    const part = el('b', m.tone);
    part.style.width = `${(m.n / clients.length) * 100}%`;
    return part;
  }));
  const text = sorted.map((m) => `${m.n} on ${m.name}`);
  if (connecting) text.push(`${connecting} connecting`);
  if (without) text.push(`${without} without a member`);
  $('shares-text').textContent = text.join(', ') || 'no socket';
}
