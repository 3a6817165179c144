// How the clients retry while the gateway cannot serve them.
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { createFetch } from '../kzfast.js';
import { FakeSocket, quiet } from './quiet.js';

test('a connection that waits in vain for a backend keeps the backoff', () => {
  const { clock, closes, open } = quiet({ heartbeat: 0, resume: false }, []);
  for (const messages of [[], [], [], ['served']]) {
    const ws = open();
    for (const data of messages) ws.onmessage({ data });
    clock.advance(30000);
    ws.readyState = 3;
    ws.onclose({ code: 1013 });
    clock.advance(closes.at(-1).delay);
  }
  assert.deepEqual(closes.map((close) => close.delay), [250, 500, 1000, 250]);
});

// A socket of the ws package, which shows the response to a refused handshake.
class NodeSocket extends FakeSocket {
  /** @type {Record<string, Function>} */
  listeners = {};
  /** @param {string} name @param {Function} fn */
  on(name, fn) { this.listeners[name] = fn; }
}

for (const [retryAfter, delay] of [['2', 3000], ['3600', 11250]]) {
  test(`a session that gets Retry-After ${retryAfter} returns after ${delay} ms`, async () => {
    const { clock, open } = quiet({ heartbeat: 0, WebSocket: NodeSocket }, [`\uf0ffS${'i'.repeat(16)} ${'s'.repeat(22)} ID 1000 30000`]);
    const first = open();
    first.readyState = 3;
    first.onclose({ code: 1006 });
    await turn();
    const refused = FakeSocket.list.at(-1);
    refused.listeners['unexpected-response']({ destroy() {} }, { statusCode: 503, headers: { 'retry-after': retryAfter } });
    for (const [ms, hasReturned] of [[delay - 1, false], [1, true]]) {
      clock.advance(ms);
      await turn();
      assert.equal(FakeSocket.list.at(-1) !== refused, hasReturned);
    }
  });
}

for (const [name, headers] of Object.entries({ 'a return': {}, 'an acknowledgement': { 'Kz-Ack': '1' } })) {
  test(`${name} of fetch honors Retry-After`, async () => {
    const times = [];
    let retried;
    const isRetried = new Promise((resolve) => { retried = resolve; });
    const body = new ReadableStream({ pull: (controller) => ('Kz-Ack' in headers ? undefined : controller.error(new Error('cut'))) });
    /** @param {any} request @param {RequestInit} [init] */
    const send = async (request, init) => {
      const what = new Headers(init?.headers ?? request.headers).get('Kz-Session');
      if (what === 'stream') return new Response(body, { headers: { 'Kz-Session': 'ID SECRET 30000', ...headers } });
      if (times.push(performance.now()) === 2) retried();
      return new Response(null, { status: 429, headers: { 'Retry-After': '1' } });
    };
    const abort = new AbortController();
    const response = await createFetch({ fetch: send })('http://127.0.0.1/', { signal: abort.signal });
    response.text().catch(() => {});
    await isRetried;
    abort.abort();
    assert.ok(times[1] - times[0] >= 990, `retried after ${times[1] - times[0]} ms`);
  });
}
