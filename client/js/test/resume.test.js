import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { FakeSocket, quiet } from './quiet.js';

const WORD = 'i'.repeat(16);
const SECRET = 's'.repeat(22);
const control = (letter, ...fields) => [`\uf0ff${letter}${SECRET}`, ...fields].join(' ');
const greeting = (window = 1000) => `\uf0ffS${WORD} ${SECRET} ID ${window} 30000`;
const isControl = (data) => data[0] === '\uf0ff';
const messagesOf = (ws) => ws.sent.filter((data) => !isControl(data));

function cut(ws, code = 1006) {
  ws.readyState = 3;
  ws.onclose({ code });
}

// start opens a resumable session. answer plays the gateway's side of a return, up to the given reply.
function start(options = {}, window = undefined) {
  const q = quiet({ heartbeat: 0, ...options }, [greeting(window)]);
  const events = [];
  for (const type of ['open', 'interrupted', 'resumed']) q.client.addEventListener(type, () => events.push(type));
  const answer = async (...replies) => {
    await turn();
    const ws = FakeSocket.list.at(-1);
    ws.readyState = 1;
    ws.onopen({});
    for (const data of replies) ws.onmessage({ data });
    return ws;
  };
  return { ...q, events, first: q.open(), answer, accept: (count) => answer(`\uf0ffR${WORD}`, control('C', count)) };
}

test('a session stays open across a cut, and resends what the gateway lacks', async () => {
  const { client, got, closes, events, first, accept } = start();
  client.send('a');
  client.send('b');
  first.onmessage({ data: 'one' });
  cut(first);
  client.send('c');
  assert.deepEqual([client.readyState, client.bufferedAmount], [1, 1]);
  const second = await accept(1);
  first.onmessage({ data: 'late' });
  second.onmessage({ data: 'two' });
  assert.match(second.url, new RegExp(`^ws://b/x\\?\\.kh=${WORD}&\\.kh=progress&\\.kresume=${WORD}\\.ID$`));
  assert.deepEqual(second.sent, [control('C', 1, 1), 'b', 'c']);
  assert.deepEqual([got, events, closes], [['one', 'two'], ['open', 'interrupted', 'resumed'], []]);
});

test('messages sent before the greeting count, and are resent', async () => {
  const q = quiet({ heartbeat: 0 }, []);
  const first = q.open();
  q.client.send('early');
  first.onmessage({ data: greeting() });
  cut(first);
  await turn();
  const second = FakeSocket.list.at(-1);
  second.readyState = 1;
  for (const data of [`\uf0ffR${WORD}`, control('C', 0)]) second.onmessage({ data });
  assert.deepEqual([messagesOf(first), messagesOf(second), q.got], [['early'], ['early'], []]);
});

test('a server that does not greet is sent no control message', () => {
  const q = quiet({ heartbeat: 0 }, ['hello', greeting()]);
  const ws = q.open();
  q.client.send('a');
  q.clock.advance(60000);
  assert.deepEqual([ws.sent, q.got], [['a'], ['hello', greeting()]]);
});

test('a message waits for room in the window, and asks for it once', () => {
  const { client, first } = start({}, 100);
  for (const letter of 'abc') client.send(letter.repeat(60));
  assert.deepEqual(first.sent.map((data) => data.slice(0, 2)), ['\uf0ffA', 'aa', '\uf0ffQ']);
  first.onmessage({ data: control('A', 1) });
  first.onmessage({ data: control('A', 2) });
  assert.deepEqual(messagesOf(first).map((data) => data[0]), ['a', 'b', 'c']);
});

test('messages are acknowledged by size and by time', () => {
  const { clock, first } = start();
  first.onmessage({ data: new ArrayBuffer(250) });
  first.onmessage({ data: 'small' });
  assert.equal(first.sent.at(-1), control('A', 1));
  clock.advance(5000);
  assert.equal(first.sent.at(-1), control('A', 2));
});

test('a silent connection is replaced', async () => {
  const { clock, first, events, accept } = start({ heartbeat: 4000 });
  clock.advance(4000);
  assert.equal(first.sent.at(-1), control('Q', 0));
  await accept(0);
  assert.deepEqual(events, ['open', 'interrupted', 'resumed']);
});

test('close during a gap delivers the queue first', async () => {
  const { client, closes, first, accept } = start();
  cut(first);
  client.send('last');
  client.close(4000, 'bye now');
  const second = await accept(0);
  assert.deepEqual(second.sent.slice(1), ['last', control('E', 4000, 'bye now')]);
  second.onmessage({ data: control('A', 2) });
  cut(second, 4000);
  await turn();
  assert.equal(FakeSocket.list.at(-1), second);
  assert.deepEqual(closes.map((e) => e.code), [4000]);
});

for (const [name, end, code] of [
  ['a lost connection', (ws) => cut(ws), 1006],
  ['a failed backend', (ws) => ws.onmessage({ data: control('X', 1011, '') }), 1006],
  ['another answer of the backend', (ws) => ws.onmessage({ data: control('X', 4001, '') }), 4001],
  ['a kick', (ws) => ws.onmessage({ data: control('X', 1000, '') }), 1000],
]) {
  test(`close(4000) of a session reports ${name} as ${code}`, () => {
    const { client, closes, first } = start();
    client.send('last');
    client.close(4000);
    first.onmessage({ data: control('A', 2) });
    end(first);
    assert.deepEqual(closes.map((e) => [e.code, e.wasClean, e.willReconnect]), [[code, code !== 1006, false]]);
  });
}

test('a closing session whose connection falls silent returns for the answer', async () => {
  const { client, clock, closes, first, answer } = start({ heartbeat: 4000 });
  client.send('last');
  client.close(4000);
  first.onmessage({ data: control('A', 2) });
  clock.advance(6000);
  assert.deepEqual(closes, []);
  await answer(`\uf0ffR${WORD}`, `\uf0ffX${WORD} 4000 `);
  assert.deepEqual(closes.map((e) => e.code), [4000]);
});

test('the end from the backend is acknowledged and reported', () => {
  const { closes, first } = start();
  first.onmessage({ data: control('E', 4001, 'no more') });
  assert.equal(first.sent.at(-1), control('A', 1));
  assert.deepEqual(closes.map((e) => [e.code, e.reason, e.willReconnect]), [[4001, 'no more', false]]);
});

for (const [name, replies] of Object.entries({
  'the owner is gone': [`\uf0ffX${WORD} 1006 `],
  'the member is an older release': [`\uf0ffH${WORD}`],
  'the count is out of range': [`\uf0ffR${WORD}`, control('C', 5)],
})) {
  test(`a session is lost when ${name}`, async () => {
    const { closes, got, first, answer } = start();
    cut(first);
    await answer(...replies);
    assert.deepEqual([got, closes.map((e) => [e.code, e.willReconnect])], [[], [[1006, true]]]);
  });
}

test('returns go on for the whole grace period, each with a fresh URL', async () => {
  let asked = 0;
  const q = quiet({ heartbeat: 0 }, [greeting()], () => `ws://b/x?token=${++asked}`);
  await turn();
  cut(q.open());
  while (q.closes.length === 0) {
    await turn();
    q.clock.advance(500);
  }
  assert.deepEqual([q.closes[0].at, q.closes[0].code], [30000, 1006]);
  assert.ok(asked >= 4 && FakeSocket.list.at(-1).url.includes(`token=${asked}&`), `${asked} attempts`);
});

for (const [name, lose] of Object.entries({
  'the grace period ends': ({ clock }) => clock.advance(30000),
  'the owner dies': ({ answer }) => answer(`\uf0ffX${WORD} 1006 `),
  'the backend has closed': ({ answer }) => answer(`\uf0ffR${WORD}`, control('C', '01'), control('E', 1001, '')),
  'the application reconnects': ({ client }) => client.reconnect(),
})) {
  test(`unsent messages go to the next session when ${name}`, async () => {
    const s = start();
    s.client.send('may have arrived');
    cut(s.first);
    for (const data of 'abc') s.client.send(data);
    await lose(s);
    s.client.send('d');
    assert.equal(s.client.bufferedAmount, 4);
    s.client.onopen = () => s.client.send('login');
    s.clock.advance(1000);
    assert.deepEqual(messagesOf(s.open()), ['login', 'a', 'b', 'c', 'd']);
  });
}

for (const option of ['maxQueued', 'maxQueuedBytes']) {
  test(`${option} bounds what waits for a return`, async () => {
    const { client, first, accept } = start({ [option]: 2 });
    cut(first);
    assert.deepEqual([...'abc'].map((data) => client.send(data)), [true, true, false]);
    assert.deepEqual(messagesOf(await accept(0)), ['a', 'b']);
  });
}

const many = Array.from({ length: 1500 }, (_, i) => String(i));

for (const options of [{}, { retry: false }, { maxQueued: 0 }]) {
  test(`only bytes bound what waits for a return with ${JSON.stringify(options)}`, async () => {
    const { client, first, accept } = start(options, 1 << 20);
    cut(first);
    assert.ok(many.every((data) => client.send(data)));
    assert.deepEqual(messagesOf(await accept(0)), many);
  });
}

test('the next session gets every message that a lost one has accepted', () => {
  const { client, clock, first, open } = start({}, 1 << 20);
  cut(first);
  assert.ok(many.every((data) => client.send(data)));
  clock.advance(31000);
  assert.deepEqual(messagesOf(open()), many);
});

test('without a session, 1000 messages wait for a connection', () => {
  const { client } = quiet();
  assert.equal(many.filter((data) => client.send(data)).length, 1000);
});

test('empty messages cannot wait for a return without bound', () => {
  const { client, first } = start({ maxQueuedBytes: 2 });
  cut(first);
  assert.deepEqual(['', '', ''].map((data) => client.send(data)), [true, true, false]);
});

test('with maxQueued 0, messages wait for their own session only', async () => {
  const { client, clock, first, accept, open } = start({ maxQueued: 0 });
  cut(first);
  client.send('a');
  const second = await accept(0);
  cut(second);
  client.send('b');
  clock.advance(31000);
  assert.deepEqual([messagesOf(second), messagesOf(open())], [['a'], []]);
});

test('without retries, a dropped message ends the session', () => {
  const { client, clock, first, closes } = start({ maxQueued: 1, retry: false });
  cut(first);
  for (const data of 'ab') client.send(data);
  clock.advance(0);
  assert.deepEqual(closes.map((e) => [e.code, e.reason]), [[1006, 'send queue full']]);
});

const summary = (closes) => closes.map((e) => [e.code, e.wasClean, e.willReconnect]);

test('messages that wait for the window precede the answer to the end', () => {
  const { client, closes, first } = start({}, 100);
  for (const letter of 'abc') client.send(letter.repeat(60));
  first.onmessage({ data: control('E', 1000, 'done') });
  for (const count of [1, 2]) {
    assert.deepEqual([closes, first.sent.at(-1)], [[], control('Q', 0)]);
    first.onmessage({ data: control('A', count) });
  }
  assert.deepEqual([messagesOf(first).map((data) => data[0]), first.sent.at(-1)], [['a', 'b', 'c'], control('A', 1)]);
  assert.deepEqual(closes, []);
  cut(first, 1000);
  assert.deepEqual([summary(closes), closes[0].reason], [[[1000, true, false]], 'done']);
});

for (const [code, options, here, there] of [[1001, {}, 'a', 'b'], [1012, {}, 'a', 'b'], [1001, { maxQueued: 0 }, 'ab', '']]) {
  test(`after ${code} with ${JSON.stringify(options)}, the session gets "${here}" and the next one "${there}"`, () => {
    const { client, clock, closes, first, open } = start(options, 100);
    const letters = (ws) => messagesOf(ws).map((data) => data[0]).join('');
    for (const letter of 'ab') client.send(letter.repeat(60));
    for (const data of [control('E', code, ''), control('A', 1)]) first.onmessage({ data });
    clock.advance(1000);
    assert.deepEqual([summary(closes), letters(first), letters(open())], [[[code, true, true]], here, there]);
  });
}

const answerThen = (then) => (s) => {
  s.first.onmessage({ data: control('E', 1000, '') });
  then(s);
};

const closeWhileAway = (code) => ({ first, answer }) => {
  cut(first);
  return answer(`\uf0ffR${WORD}`, control('C', '00'), control('E', code, ''));
};

for (const [name, end, code, willReconnect] of [
  ['the backend closes while the client is away', closeWhileAway(1000), 1006, false],
  ['it has a code of its own', closeWhileAway(4000), 1006, false],
  ['it has no code', closeWhileAway(1005), 1006, true],
  ['its code is no success', closeWhileAway(1001), 1001, true],
  ['the client has closed too', (s) => { s.client.close(); return closeWhileAway(1000)(s); }, 1006, false],
  ['the gateway stops waiting', answerThen(({ first }) => first.onmessage({ data: control('A', '00') })), 1006, false],
  ['an acknowledgement follows the answer', answerThen(({ first }) => first.onmessage({ data: control('A', 1) })), 1000, false],
  ['the Close frame of a proxy follows the answer', answerThen(({ first }) => cut(first, 1001)), 1006, false],
  ['nothing follows the answer', answerThen(({ clock }) => clock.advance(40000)), 1006, false],
  ['the connection is lost behind the end', answerThen(({ first }) => cut(first)), 1006, false],
  ['a kick overtakes a message', ({ client, first }) => { client.send('b'.repeat(60)); first.onmessage({ data: control('X', 1000, '') }); }, 1006, false],
  ['a kick follows the message', ({ first }) => first.onmessage({ data: control('X', 1000, '') }), 1000, false],
]) {
  test(`with an unacknowledged message, the code is ${code} when ${name}`, async () => {
    const s = start({}, 100);
    s.client.send('a'.repeat(60));
    await end(s);
    assert.deepEqual(summary(s.closes), [[code, code !== 1006, willReconnect]]);
  });
}

test('retry decides by the code of the backend, and the next session gets what was refused', () => {
  const { client, clock, closes, first, open } = start({ retry: ({ code }) => code === 4001 });
  for (const data of 'ab') client.send(data);
  for (const data of [control('E', 4001, ''), control('A', '01')]) first.onmessage({ data });
  clock.advance(1000);
  assert.deepEqual([summary(closes), messagesOf(open())], [[[1006, false, true]], ['b']]);
});

test('a connection that is lost ahead of the last replies is no clean close', () => {
  const { client, closes, first } = start();
  client.close(4000);
  first.onmessage({ data: control('A', 1) });
  cut(first);
  assert.deepEqual(summary(closes), [[1006, false, false]]);
});

test('close reports the messages that wait for the next session', async () => {
  const s = start();
  s.client.send('a');
  await closeWhileAway(1001)(s);
  s.client.close();
  await turn();
  assert.deepEqual(summary(s.closes).at(-1), [1006, false, false]);
});

test('close in the open listener of the next session sends them', async () => {
  const s = start();
  s.client.send('a');
  await closeWhileAway(1001)(s);
  s.client.onopen = () => s.client.close();
  s.clock.advance(1000);
  assert.deepEqual(messagesOf(s.open()), ['a']);
});
