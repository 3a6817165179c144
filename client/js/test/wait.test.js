// How the client waits for a handshake that a member holds.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import test from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import WebSocket from 'ws';
import { Clock, quiet } from './quiet.js';

// The WebSocket of a runtime, whose handshake gets no response.
class Unanswered extends EventTarget {
  readyState = 0;
  get [Symbol.toStringTag]() { return 'WebSocket'; }
  close() {
    this.readyState = 3;
    this.dispatchEvent(new Event('close'));
  }
}

/** @param {number} until when the member freezes */
const holding = (until) => (headers, clock) => new Response(new ReadableStream({
  start(controller) {
    controller.enqueue(new Uint8Array(3));
    if (clock.now() < until) clock.setTimeout(() => this.start(controller), 1000);
  },
}), { headers });

/** @param {number} misses probes that reach another member */
const elsewhere = (misses) => (headers, clock) => (misses-- > 0 ? new Response(null, { status: 204, headers }) : holding(10000)(headers, clock));

for (const [name, respond, leavesAt, probes, options] of [
  ['a frozen member', () => new Promise(() => {}), 3000, 1],
  ['a member that freezes after 30 s', holding(30000), 33000, 1],
  ['a member that holds it for ever', holding(Infinity), 122000, 1],
  ['a member that the third probe finds', elsewhere(2), 13500, 3],
  ['a dead member among living ones', elsewhere(Infinity), 3000, 8],
  ['a server that responds 200 to anything', (_, clock) => holding(Infinity)({}, clock), 3000, 1],
  ['a server that the page may not ask', () => Promise.reject(new TypeError('blocked')), 3000, 1],
  ['a living member, with connectTimeout,', holding(Infinity), 3000, 0, { connectTimeout: 3000 }],
  ['a server that is no gateway', holding(Infinity), 3000, 0, { kzfast: false }],
]) {
  test(`the client leaves ${name} after ${leavesAt} ms`, async (t) => {
    const { clock, closes } = quiet({ WebSocket: Unanswered, retry: false, ...options }, [], 'wss://user:secret@b/x/?token=1');
    const { mock } = t.mock.method(globalThis, 'fetch', async (url) => respond({ 'Kz-Wait': url.split('=')[1] }, clock));
    while (closes.length === 0 && clock.now() <= leavesAt) {
      clock.advance(250);
      await turn();
    }
    assert.deepEqual([closes[0]?.at, closes[0]?.reason, mock.callCount()], [leavesAt, 'connect timeout', probes]);
    for (const { arguments: [url, { signal }] } of mock.calls) {
      assert.match(url, /^https:\/\/b\/x\/;a\/wait\?\.kwait=\w{16}$/);
      assert.ok(signal.aborted);
    }
  });
}

test('a process that is too busy to read waits three times as long at most', (t) => {
  t.mock.method(globalThis, 'fetch', () => new Promise(() => {}));
  const clock = new Clock();
  const late = { ...clock, setTimeout: (fn, ms) => clock.setTimeout(fn, ms && ms + 500) };
  const { closes } = quiet({ WebSocket: Unanswered, retry: false, clock: late });
  clock.advance(3 * 3500 - 1);
  assert.equal(closes.length, 0);
  clock.advance(1);
  assert.equal(closes.length, 1);
});

test("with the package 'ws', a probe is a plain request without credentials, and ends with the handshake", async (t) => {
  class Authorized extends WebSocket {
    constructor(url, protocols, options) { super(url, protocols, { ...options, headers: { Authorization: 'Bearer x' } }); }
  }
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const { clock, client } = quiet({ WebSocket: Authorized }, [], `ws://127.0.0.1:${server.address().port}/x`);
  const [handshake, socket] = await once(server, 'upgrade');
  const [, token] = /\.kh=wait_(\w+)/.exec(handshake.url);
  clock.advance(1000);
  const [probe, response] = await once(server, 'request');
  response.writeHead(200, { 'Kz-Wait': token }).write(':\n\n');
  client.close();
  await once(response, 'close');
  socket.destroy();
  assert.deepEqual([probe.url, Object.keys(probe.headers)], [`/x/;a/wait?.kwait=${token}`, ['host', 'connection']]);
});
