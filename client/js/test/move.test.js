import assert from 'node:assert/strict';
import test from 'node:test';
import { FakeSocket, quiet } from './quiet.js';

const MOVE = { data: '\uf0ffMiiiiiiiiiiiiiiii' };
const PROBATION = 500;

// start opens a client whose servers know no heartbeats. move has a socket's member drain, and returns the next socket
// after its probation. ask returns it as soon as it is open.
function start(options = {}) {
  const q = quiet(options, []);
  const ask = (ws) => {
    ws.onmessage(MOVE);
    q.clock.advance(0);
    return q.open();
  };
  const move = (ws) => {
    const next = ask(ws);
    q.clock.advance(PROBATION);
    return next;
  };
  return { ...q, first: q.open(), ask, move };
}

for (const delay of [3000, 9900]) {
  test(`a response ${delay} ms after an unrelated message survives a move`, () => {
    const { clock, client, got, first, move } = start();
    client.send('request');
    first.onmessage({ data: 'news' });
    const second = move(first);
    client.send('next request');
    assert.deepEqual(second.sent, ['next request'], 'the new connection is in use');
    clock.advance(delay - PROBATION);
    first.onmessage?.({ data: 'response' });
    assert.deepEqual(got, ['news', 'response']);
    clock.advance(10000 - delay);
    assert.deepEqual([first.readyState, second.readyState], [3, 1]);
    client.close();
  });
}

test('a response survives a second move', () => {
  const { clock, client, got, first, move } = start();
  client.send('request');
  const second = move(first);
  clock.advance(1100);
  const third = move(second);
  clock.advance(4000);
  first.onmessage?.({ data: 'response' });
  assert.deepEqual(got, ['response']);
  assert.deepEqual([first, second, third].map((ws) => ws.readyState), [1, 3, 1]);
  client.close();
  assert.equal(first.readyState, 3);
});

for (const [name, { options, sends, idle = 0, stays }] of Object.entries({
  'nothing was sent': { sends: false, stays: 1000 },
  'the last request is old': { sends: true, idle: 60000, stays: 1000 },
  'the last request is recent': { sends: true, idle: 4000, stays: 6000 - PROBATION },
  'responseTimeout is set': { options: { responseTimeout: 3000 }, sends: true, stays: 3000 - PROBATION },
})) {
  test(`the old connection closes after ${stays} ms when ${name}`, () => {
    const { clock, client, first, move } = start(options);
    if (sends) client.send('request');
    first.onmessage({ data: 'response' });
    clock.advance(idle);
    move(first);
    clock.advance(stays - 1);
    assert.equal(first.readyState, 1);
    clock.advance(1);
    assert.equal(first.readyState, 3);
    client.close();
  });
}

const end = (ws, code) => {
  ws.readyState = 3;
  ws.onclose({ code });
};

for (const [name, { after, message }] of Object.entries({
  'at once': { after: 0 },
  'after a while': { after: PROBATION - 1 },
  'behind an error message': { after: 60, message: 'no database' },
})) {
  test(`stays on the old connection when the new one fails ${name}`, () => {
    const { clock, client, got, closes, first, ask, open } = start();
    const second = ask(first);
    if (message) second.onmessage({ data: message });
    clock.advance(after);
    end(second, 1011);
    clock.advance(250);
    client.send('request');
    first.onmessage({ data: 'response' });
    assert.deepEqual([closes, first.sent], [[], ['request']]);
    const third = open();
    assert.notEqual(third, second);
    clock.advance(PROBATION);
    client.send('next request');
    assert.deepEqual([closes.map((e) => e.moved), third.sent, got], [[true], ['next request'], ['response']]);
    client.close();
  });
}

test('stays, and tries no more, when the new connection is closed for good', () => {
  const { clock, client, closes, first, ask } = start();
  const second = ask(first);
  end(second, 4409);
  clock.advance(60000);
  assert.deepEqual([closes, first.readyState, FakeSocket.list.at(-1)], [[], 1, second]);
  client.close();
});

test('a message shortens the probation', () => {
  const { clock, client, got, first, ask } = start();
  ask(first).onmessage({ data: 'news' });
  clock.advance(100);
  assert.deepEqual(got, ['news']);
  client.close();
});

// The backend of the following tests allows one connection per user.
const SETTLE_TIME = 3000;
const summary = (closes) => closes.map((e) => [e.code, e.willReconnect, e.moved]);

for (const code of [1000, 1008, 4000]) {
  for (const { sends, after, moved } of [
    { sends: false, after: 200, moved: true },
    { sends: true, after: 0, moved: false },
    { sends: true, after: 200, moved: false },
    { sends: true, after: 1000, moved: true },
  ]) {
    test(`${sends ? 'a busy' : 'an idle'} client goes on when its old connection is closed with ${code} after ${after} ms`, () => {
      const { clock, client, closes, first, ask } = start();
      const second = ask(first);
      if (sends) client.send('request');
      clock.advance(after);
      end(first, code);
      client.send('next request');
      clock.advance(60000);
      assert.deepEqual([summary(closes), second.sent, second.readyState], [[[1012, true, moved]], ['next request'], 1]);
      client.close();
    });
  }
}

for (const [name, closeDuringMove] of Object.entries({
  'the old connection is closed before the new one is open': ({ clock, first }) => {
    first.onmessage(MOVE);
    clock.advance(0);
    end(first, 4000);
  },
  'the old connection is closed after the new one has failed': ({ first, ask }) => {
    end(ask(first), 1011);
    end(first, 4000);
  },
  'both connections are closed': ({ first, ask }) => {
    end(ask(first), 4409);
    end(first, 4000);
  },
  'the new connection is closed after its probation': ({ clock, first, move }) => {
    const second = move(first);
    clock.advance(200);
    end(second, 4409);
  },
})) {
  test(`reconnects when ${name}`, () => {
    const q = start();
    const { clock, client, closes, first, open } = q;
    closeDuringMove(q);
    assert.deepEqual([summary(closes).at(-1), first.readyState], [[1012, true, false], 3]);
    client.send('request');
    clock.advance(250);
    assert.deepEqual(open().sent, ['request']);
    client.close();
  });
}

test('a backend that keeps closing the client after a move ends it', () => {
  const { clock, client, closes, first, move, open } = start();
  end(move(first), 4403);
  while (client.readyState !== 3 && closes.length < 10) {
    clock.advance(closes.at(-1).delay);
    end(open(), 4403);
  }
  assert.deepEqual(closes.map((e) => e.code), [1012, 1012, 1012, 1012, 1012, 4403]);
});

test('a close is final again once a move has settled', () => {
  const { clock, closes, first, move } = start();
  const second = move(first);
  clock.advance(SETTLE_TIME);
  end(second, 4000);
  assert.deepEqual(summary(closes).at(-1), [4000, false, false]);
});
