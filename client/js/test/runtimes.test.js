// Where a runtime, a page or a server is not what the standard says.
import assert from 'node:assert/strict';
import test from 'node:test';
import { connect } from './connect.js';
import { BEAT, FakeSocket, quiet } from './quiet.js';
import { startServer } from './server.js';

// replace puts value in the place of a global for one test.
function replace(t, name, value) {
  const was = Object.getOwnPropertyDescriptor(globalThis, name);
  Object.defineProperty(globalThis, name, { value, configurable: true, writable: true });
  t.after(() => Object.defineProperty(globalThis, name, was));
}

test('any other server is connected at once, by the URL as it is, with kzfast false', async (t) => {
  const s = await startServer(t);
  const urls = [];
  s.handlers['/chat'] = (ws, req) => { urls.push(req.url); ws.on('message', (data) => ws.send(`${data}`)); };
  const { client, next, events } = connect(t, s.base + '/chat?room=1', { kzfast: false, directiveTimeout: 1e9 });
  for (let i = 0; i < 2; i++) {
    await next('open');
    client.send('hello');
    assert.equal((await next('message')).data, 'hello');
    s.sockets.at(-1).terminate();
    await next('close');
  }
  await next('open');
  assert.deepEqual([urls, events], [Array(3).fill('/chat?room=1'), []]);
});

// The way that a page finds which may connect to ws://b/ alone.
test('a member that the policy of the page forbids is given up for the public address at once', () => {
  const { clock, client, closes } = quiet();
  const began = FakeSocket.list.length;
  const first = FakeSocket.list.at(-1);
  first.readyState = 1;
  first.onopen({});
  first.onmessage({ data: '\uf0ffRws://m/x' });
  const blocked = FakeSocket.list.at(-1);
  blocked.readyState = 3;
  blocked.onerror({}); // and no close event
  clock.advance(50);
  assert.deepEqual(FakeSocket.list.slice(began).map((ws) => ws.url.replace(/[?&]\.k(h|resume|move|back|pos)=\w*/g, '')), ['ws://m/x?.kl=Y', 'ws://b/x']);
  const last = FakeSocket.list.at(-1);
  last.readyState = 1;
  last.onopen({});
  clock.advance(0);
  assert.deepEqual([client.readyState, closes], [client.OPEN, []]);
  client.close();
});

test('an error without a close event is a loss, also where the socket goes on connecting', () => {
  const { clock, client, closes } = quiet();
  FakeSocket.list.at(-1).onerror({ message: 'refused' }); // as in Node 22
  clock.advance(50);
  FakeSocket.list.at(-1).readyState = 3;
  assert.deepEqual(closes.map((e) => [e.code, e.reason, e.willReconnect]), [[1006, 'refused', true]]);
  client.close();
});

test('an error that a close event follows is told by that', () => {
  const { clock, client, closes, open } = quiet();
  const ws = open();
  ws.readyState = 3;
  ws.onerror({});
  ws.onclose({ code: 1002, reason: 'no frame' });
  clock.advance(1000);
  assert.deepEqual(closes.map((e) => [e.code, e.reason, e.willReconnect]), [[1002, 'no frame', false]]);
  client.close();
});

test('close code 0 is a loss, as in Deno', () => {
  const { client, closes, open } = quiet();
  open().onclose({ code: 0 });
  assert.deepEqual(closes.map((e) => [e.code, e.willReconnect]), [[1006, true]]);
  client.close();
});

test('on... handlers run once where the runtime calls them too, as happy-dom and workerd do', (t) => {
  const { dispatchEvent } = EventTarget.prototype;
  t.after(() => { EventTarget.prototype.dispatchEvent = dispatchEvent; });
  EventTarget.prototype.dispatchEvent = function dispatch(event) {
    this['on' + event.type]?.(event);
    return dispatchEvent.call(this, event);
  };
  const { client, got, closes, open } = quiet();
  open().onmessage({ data: 'news' });
  FakeSocket.list.at(-1).onclose({ code: 1001, reason: '' });
  assert.deepEqual([got, closes.length], [['news'], 1]);
  client.close();
});

// React Native's class has no setters, adds slashes, and knows nothing but http.
class NativeURL {
  #text;
  constructor(url, base) { this.#text = base ? `${base}/${url}` : `${url}/`; }
  get href() { return this.#text; }
  get protocol() { throw new Error('not implemented'); }
  toString() { return this.#text; }
}

test("works with React Native's URL, and without MessageEvent, TextDecoder and DOMException", (t) => {
  replace(t, 'URL', NativeURL);
  for (const name of ['MessageEvent', 'TextDecoder', 'DOMException']) replace(t, name, undefined);
  const { client, got, open } = quiet({}, [BEAT], 'wss://b.example:8443/x?room=1');
  const first = FakeSocket.list.at(-1);
  assert.match(first.url, /^wss:\/\/b\.example:8443\/x\?room=1&\.kl=Y&/);
  first.readyState = 1;
  first.onopen({});
  first.onmessage({ data: new Uint8Array(Buffer.from('\uf0ffRwss://m.example/é')).buffer });
  client.binaryType = 'arraybuffer';
  open().onmessage({ data: 'news' });
  assert.deepEqual([client.url, client.member, got], ['wss://b.example:8443/x?room=1', 'wss://m.example/é', ['news']]);
  assert.throws(() => client.close(99), Error);
  client.close();
});
