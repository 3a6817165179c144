// What holds for any WebSocket holds for ours.
import assert from 'node:assert/strict';
import test from 'node:test';
import WebSocket from 'ws';
import { ReconnectingWebSocket } from '../kzfast.js';
import { connect } from './connect.js';
import { FakeSocket, quiet } from './quiet.js';
import { echo, startServer } from './server.js';

test('answers that are on their way at close() still come, then the close event', async (t) => {
  const s = await startServer(t);
  s.handlers['/echo'] = echo;
  const { client, next, events } = connect(t, s.base + '/echo');
  await next('open');
  client.send('last');
  client.close(1000, 'bye');
  assert.equal(client.readyState, client.CLOSED);
  assert.equal((await next('message')).data, 'last');
  const { code, reason, willReconnect } = await next('close');
  assert.deepEqual([code, reason, willReconnect, events.length], [1000, 'bye', false, 0]);
});

test('a server that does not answer close() is not waited for', () => {
  const { clock, client, closes, open } = quiet();
  open();
  client.close();
  clock.advance(3000);
  assert.deepEqual(closes.map((e) => e.willReconnect), [false]);
  clock.advance(1e6);
  assert.equal(closes.length, 1);
});

test('close() refuses what no WebSocket sends, in each state', () => {
  const { client, open } = quiet();
  const refused = () => {
    for (const code of [0, 99, 999, 2000, 5000, NaN]) assert.throws(() => client.close(code), { name: 'InvalidAccessError' });
    for (const reason of ['x'.repeat(124), 'é'.repeat(62)]) assert.throws(() => client.close(1000, reason), { name: 'SyntaxError' });
  };
  refused();
  open();
  refused();
  assert.equal(client.readyState, client.OPEN);
  client.close(4999, 'é'.repeat(61));
});

test('subprotocols that no WebSocket takes are refused at once', () => {
  for (const protocols of [['a', 'a'], [''], 'a b', ['a', 'b,c']]) {
    assert.throws(() => new ReconnectingWebSocket('ws://x/', { WebSocket, protocols }), { name: 'SyntaxError' });
  }
});

test('bufferedAmount counts bytes, not characters', () => {
  const { client } = quiet({ maxQueuedBytes: 18 });
  for (const text of ['a', 'é', '€', '😀', 'a\u0000é€😀b']) {
    const before = client.bufferedAmount;
    if (client.send(text)) assert.equal(client.bufferedAmount - before, Buffer.byteLength(text), text);
    else assert.equal(text.length, 7);
  }
  client.close();
});

test('options may stand behind the subprotocols; one that does not exist is named', (t) => {
  const said = [];
  t.mock.method(console, 'warn', (text) => said.push(text));
  const client = new ReconnectingWebSocket('ws://x/', 'v1.chat', { WebSocket: FakeSocket, maxRetries: 3 });
  assert.deepEqual(said, ['kzfast: there is no option maxRetries']);
  client.close();
});

test('a login in the URL is used for each attempt, and shown to nobody', () => {
  const { clock, client, closes, open } = quiet({}, [], 'ws://user:word@b:8000/x?room=1#top');
  for (let i = 0; i < 2; i++) {
    assert.match(open().url, /^ws:\/\/user:word@b:8000\/x\?room=1&\.kl=Y&\.kh=\w+&\.kh=progress&\.kresume=\w+&\.kmove=\w+&\.kpos=$/);
    assert.deepEqual([client.url, client.member], Array(2).fill('ws://b:8000/x?room=1'));
    FakeSocket.list.at(-1).onclose({ code: 1001, reason: '' });
    clock.advance(closes.at(-1).delay);
  }
  client.close();
});
