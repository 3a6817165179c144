import assert from 'node:assert/strict';
import test from 'node:test';
import { quiet } from './quiet.js';

const MOVE = { data: '\uf0ffMiiiiiiiiiiiiiiii' };

// start opens a client whose servers know no heartbeats. move has a socket's member drain, and returns the next socket.
function start(options = {}) {
  const q = quiet(options, []);
  const move = (ws) => {
    ws.onmessage(MOVE);
    q.clock.advance(0);
    return q.open();
  };
  return { ...q, first: q.open(), move };
}

for (const delay of [3000, 9900]) {
  test(`a response ${delay} ms after an unrelated message survives a move`, () => {
    const { clock, client, got, first, move } = start();
    client.send('request');
    first.onmessage({ data: 'news' });
    const second = move(first);
    client.send('next request');
    assert.deepEqual(second.sent, ['next request'], 'the new connection is used at once');
    clock.advance(delay);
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
  'the last request is recent': { sends: true, idle: 4000, stays: 6000 },
  'responseTimeout is set': { options: { responseTimeout: 3000 }, sends: true, stays: 3000 },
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
