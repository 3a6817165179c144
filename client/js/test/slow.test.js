import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { BEAT, FakeSocket, quiet } from './quiet.js';

const WORD = 'i'.repeat(16);
const SECRET = 's'.repeat(22);
const GREETING = `\uf0ffS${WORD} ${SECRET} ID 262144 5000`;
const control = (letter, ...fields) => [`\uf0ff${letter}${SECRET}`, ...fields].join(' ');
const prompt = (...fields) => [`\uf0ffR${WORD}`, ...fields].join(' ');
const say = (ws, ...messages) => messages.forEach((data) => ws.onmessage?.({ data }));

// NodeSocket shows its TCP socket, as those of the package 'ws' do.
class NodeSocket extends FakeSocket {
  tcp = { bytesRead: 200 };
  on(type, listener) { if (type === 'upgrade') listener({ socket: this.tcp, headers: {} }); }
}

// start opens a client. answer opens its latest socket, on which the gateway says the replies.
function start(greeting, options = {}) {
  const q = quiet(options, [greeting]);
  const events = [];
  for (const type of ['interrupted', 'resumed']) q.client.addEventListener(type, () => events.push(type));
  const answer = async (...replies) => {
    await turn();
    const ws = FakeSocket.list.at(-1);
    ws.readyState = 1;
    ws.onopen({});
    say(ws, ...replies);
    return ws;
  };
  const first = q.open();
  return { ...q, events, first, answer, dials: () => FakeSocket.list.length - 1 - FakeSocket.list.indexOf(first) };
}

for (const [kind, greeting] of Object.entries({ connection: BEAT, session: GREETING })) {
  for (const [name, step] of Object.entries({
    arrive: (ws) => { ws.tcp.bytesRead += 100; },
    leave: (ws) => { ws.bufferedAmount = (ws.bufferedAmount ?? 20000) - 1; },
  })) {
    test(`a ${kind} lives while bytes ${name}, and no longer`, async () => {
      const { clock, first, closes, events, dials } = start(greeting, { WebSocket: NodeSocket });
      for (let s = 0; s < 300; s++) {
        step(first);
        clock.advance(1000);
      }
      await turn();
      assert.deepEqual([closes, events, dials()], [[], [], 0]);
      clock.advance(6000);
      assert.equal(closes.length + events.length, 1);
    });
  }
}

for (const [kind, greeting, announcement] of [['connection', BEAT, `${BEAT} 1048576`], ['session', GREETING, control('A', 0, 1048576)]]) {
  test(`a ${kind} lives through a pause between fragments while its pings are answered`, async () => {
    const { clock, first, closes, events, dials } = start(greeting, { WebSocket: NodeSocket });
    first.ping = () => assert.fail('a ping between messages');
    clock.advance(3000);
    say(first, announcement);
    first.ping = () => { first.tcp.bytesRead += 2; };
    clock.advance(300000);
    await turn();
    assert.deepEqual([closes, events, dials()], [[], [], 0]);
    first.ping = () => {};
    clock.advance(6000);
    assert.equal(closes.length + events.length, 1);
  });
}

test('an announced message has time to arrive, and the next silence has not', () => {
  const { clock, first, got, closes } = start(BEAT);
  say(first, `${BEAT} 1200000`);
  clock.advance(40000);
  say(first, 'long');
  assert.deepEqual([got, closes], [['long'], []]);
  clock.advance(5000);
  assert.deepEqual(closes.map((e) => e.reason), ['server silent']);
});

test('a suspected session goes on with its connection when that speaks', async () => {
  const { clock, client, first, got, events, closes } = start(GREETING);
  clock.advance(4500);
  await turn();
  const second = FakeSocket.list.at(-1);
  client.send('meanwhile');
  say(first, 'late');
  say(second, prompt(0), control('C', 0), 'late');
  assert.deepEqual([got, events, closes], [['late'], ['interrupted', 'resumed'], []]);
  assert.deepEqual([first.readyState, first.sent.at(-1), second.readyState, second.sent], [1, 'meanwhile', 3, []]);
});

test('a message arrives once if both connections carry it', async () => {
  const { clock, first, got, answer } = start(GREETING);
  clock.advance(4500);
  const second = await answer(prompt(4500));
  say(first, 'one');
  say(second, control('C', 0), 'one');
  assert.deepEqual([got, second.sent], [['one'], [control('C', 1, 0)]]);
});

test('a long message is not restarted while the gateway hears its connection', async () => {
  const { clock, first, got, events, answer, dials } = start(GREETING);
  say(first, control('A', 0, 1200000));
  for (const ms of [4500, 9000, 18000, 18000]) {
    clock.advance(ms);
    const probe = await answer(prompt(500));
    assert.deepEqual([probe.readyState, probe.sent], [3, []]);
  }
  say(first, 'long');
  assert.deepEqual([got, events, dials()], [['long'], [], 4]);
});

test('an unannounced message is not restarted while the gateway hears its connection', async () => {
  const { clock, first, got, events, answer, dials } = start(GREETING);
  for (const ms of [4500, 9000, 18000, 18000]) {
    clock.advance(ms);
    const probe = await answer(prompt(500));
    assert.deepEqual([probe.readyState, probe.sent], [3, []]);
  }
  say(first, 'short');
  assert.deepEqual([got, events, dials()], [['short'], ['interrupted', 'resumed'], 4]);
  clock.advance(4500);
  await answer(prompt(4500), control('C', 0));
  assert.deepEqual([events.length, first.readyState], [4, 3]);
});

test('a cut in a long message is noticed like any other', async () => {
  const { clock, first, events, answer } = start(GREETING);
  say(first, control('A', 0, 200000));
  clock.advance(4500);
  await answer(prompt(4400), control('C', 0));
  assert.deepEqual([events, first.readyState], [['interrupted', 'resumed'], 3]);
});

test('a long message outlasts the grace period if no return gets through', async () => {
  const { clock, first, got, closes, answer } = start(GREETING);
  say(first, control('A', 0, 1200000));
  clock.advance(4500);
  await answer(`\uf0ffX${WORD} 1006 `);
  clock.advance(35000);
  say(first, 'long');
  assert.deepEqual([got, closes], [['long'], []]);
});

test('with a gateway that announces nothing, the next session waits longer', async () => {
  const { clock, events, answer, open } = start(GREETING);
  clock.advance(4500);
  await answer(prompt(), `\uf0ffX${WORD} 1006 `);
  clock.advance(500);
  open();
  clock.advance(8999);
  assert.deepEqual(events, ['interrupted']);
});

test('with replaceTimeout, a connection stays in use until its replacement is open', () => {
  const { clock, client, first, got, closes, open } = start(BEAT, { replaceTimeout: 30000 });
  clock.advance(6000);
  client.send('meanwhile');
  assert.deepEqual([closes, first.sent.at(-1)], [[], 'meanwhile']);
  const second = open();
  clock.advance(1000);
  say(first, 'stale');
  say(second, 'fresh');
  assert.deepEqual(closes.map((e) => [e.code, e.reason, e.moved]), [[1006, 'server silent', false]]);
  assert.deepEqual([got, client.readyState, first.readyState], [['fresh'], 1, 3]);
});

test('with replaceTimeout, a sign of life cancels the replacement', () => {
  const { clock, client, first, got, closes, open } = start(BEAT, { replaceTimeout: 30000 });
  client.send('request');
  clock.advance(6000);
  const second = open();
  say(second, 'welcome');
  say(first, 'response');
  say(second, 'news');
  clock.advance(2000);
  assert.deepEqual([got, closes, first.readyState, second.readyState], [['response'], [], 1, 3]);
});

test('a feed goes on when its replacement is cancelled', () => {
  const { clock, first, got, closes } = start(BEAT, { replaceTimeout: 30000 });
  say(first, `\uf0ffP${'w'.repeat(16)}place`, 'one');
  clock.advance(5000);
  assert.match(FakeSocket.list.at(-1).url, /\.kpos=place\.1\./);
  say(first, 'two');
  assert.deepEqual([got, closes], [['one', 'two'], []]);
});

test('replaceTimeout ends the wait for a replacement', () => {
  const { clock, closes } = start(BEAT, { replaceTimeout: 9000 });
  clock.advance(13500);
  assert.deepEqual(closes.map((e) => [e.at, e.reason]), [[13500, 'server silent']]);
});
