// The visitor's own connection: through the balancer, with kzfast.js.

import { ReconnectingWebSocket } from './kzfast.js';
import { $, el, line, member, millis, span } from './members.js';
import { mark } from './picture.js';
import { socketClosed, socketOpened } from './changes.js';

const BEAT = 500; // ms between two messages of the page itself
const PATIENCE = 5000; // ms an open connection may owe an echo
const BARS = 80;

export class Connection {
  #uri;
  #heard; // called once, with the first echo
  #timeline;
  #socket = null;
  #member = null;
  #openSince = 0;
  #lostAt = 0;
  #sent = []; // messages not yet back, oldest first
  #rounds = [];

  constructor(uri, timeline, heard) {
    this.#uri = uri;
    this.#heard = heard;
    this.#timeline = timeline;
    $('form').addEventListener('submit', (e) => { e.preventDefault(); this.#say(); });
    $('toggle').addEventListener('click', () => (this.#socket ? this.#socket.close() : this.#connect()));
    setInterval(() => this.#beat(), BEAT);
    setInterval(() => this.#age(), 250);
    this.#connect();
  }

  /** Presses a key of the demo: the back end tells it. */
  press(key) {
    if (!this.#send(`/key ${key}`)) this.#timeline.note('not connected: press the key in the terminal');
  }

  #connect() {
    this.#lostAt = 0;
    this.#socket = new ReconnectingWebSocket(this.#uri, { maxQueued: 0 });
    this.#socket.onopen = () => {
      this.#show('open', 'good', 'connected');
      this.#opened(member(this.#socket.member));
    };
    this.#socket.onmessage = (e) => this.#echo(e.data);
    this.#socket.onclose = (e) => this.#closed(e);
    $('toggle').textContent = 'Disconnect';
  }

  #show(state, tone, text) {
    $('connection').dataset.state = state;
    $('state').dataset.tone = tone;
    $('state').textContent = text;
  }

  #closed(e) {
    if (e.moved) return socketClosed(false); // the next connection stands already
    if (e.willReconnect) this.#show('waiting', 'bad', `retry in ${span(e.delay)}`);
    else this.#show('closed', 'bad', 'disconnected');
    if (this.#member) this.#lost(e);
    if (e.willReconnect) return;
    this.#socket = null;
    $('toggle').textContent = 'Connect';
    if (e.code !== 1000) this.#timeline.note(`given up: ${e.reason || `close code ${e.code}`}`);
  }

  #opened(m) {
    const now = performance.now();
    const away = this.#lostAt ? now - this.#lostAt : 0;
    this.#lostAt = 0;
    this.#member = m;
    this.#openSince = now;
    $('connection').dataset.member = m.tone;
    $('member').replaceChildren(m.name, el('small', '', m.host));
    mark(m.name, false);
    if (away) $('outage').textContent = span(away);
    this.#timeline.open(m, away);
    socketOpened();
    this.#beat();
  }

  #lost(e) {
    const m = this.#member;
    this.#member = null;
    this.#lostAt = performance.now();
    delete $('connection').dataset.member;
    for (const { item } of this.#sent) item?.lastChild.replaceChildren('lost with its member');
    this.#sent = [];
    $('member').textContent = 'nobody';
    $('age').textContent = '–';
    $('total').textContent = '–';
    $('picture-round').textContent = '';
    if (e.willReconnect) mark(m.name, true);
    this.#timeline.lost(m, e);
    socketClosed(e.code !== 1000);
  }

  #say() {
    const text = $('text').value;
    if (!text) return;
    const item = el('li', '', el('span', '', text), el('small', '', 'sent'));
    if (!this.#send(text, item)) item.lastChild.textContent = 'not connected';
    else $('text').value = '';
    line($('log'), item);
  }

  #beat() {
    if (!$('beat').checked || this.#socket?.readyState !== WebSocket.OPEN) return;
    const oldest = this.#sent[0];
    if (oldest && performance.now() - oldest.at < PATIENCE) return;
    this.#send(`beat ${Math.round(performance.now())}`);
  }

  #send(text, item) {
    if (!this.#socket?.send(text)) return false;
    this.#sent.push({ text, item, at: performance.now() });
    return true;
  }

  // #echo takes an answer: how many messages the back end has had on this connection, and the latest.
  #echo(data) {
    const [, total, text] = data.match(/^(\d+) (.*)$/s);
    const i = this.#sent.findIndex((s) => s.text === text);
    if (i < 0) return;
    $('total').textContent = total;
    const { item, at } = this.#sent.splice(i, 1)[0];
    const took = performance.now() - at;
    this.#round(took);
    this.#heard?.();
    this.#heard = null;
    if (!item) return;
    item.lastChild.replaceChildren(el('span', `who ${this.#member.tone}`, this.#member.name), ` · ${millis(took)}`);
  }

  #round(took) {
    this.#rounds.push(took);
    if (this.#rounds.length > BARS) this.#rounds.shift();
    const sorted = this.#rounds.toSorted((a, b) => a - b);
    const median = sorted[sorted.length >> 1];
    $('round').replaceChildren(millis(took), el('small', '', `median ${millis(median)}`));
    $('picture-round').textContent = millis(took);
    this.#bar(took, sorted[Math.floor(sorted.length * 0.95)] || sorted.at(-1));
    for (const beat of document.querySelectorAll('.beat')) {
      beat.classList.remove('go');
      void beat.getBoundingClientRect(); // restarts the animation
      beat.classList.add('go');
    }
  }

  // #bar draws one round trip; what is above top is cut off there.
  #bar(took, top) {
    const spark = $('spark');
    const bar = el('i', this.#member.tone);
    bar.dataset.took = took;
    bar.title = millis(took);
    spark.append(bar);
    if (spark.children.length > BARS) spark.firstChild.remove();
    for (const b of spark.children) b.style.height = `${Math.min(100, Math.max(6, (b.dataset.took / top) * 85))}%`;
  }

  #age() {
    if (this.#member) $('age').textContent = span(Math.floor((performance.now() - this.#openSince) / 1000) * 1000).replace('.00', '');
  }
}
