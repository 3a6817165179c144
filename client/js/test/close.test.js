// What close() reports about the messages that were sent.
import assert from 'node:assert/strict';
import test from 'node:test';
import { quiet } from './quiet.js';

for (const [name, { options, sends = true, answer, buffered = 0 }, at, code] of [
  ['a late answer', { answer: 1000 }, 15000, 4000],
  ['a lost connection', { answer: 1006 }, 15000, 1006],
  ['a lost backend', { answer: 1012 }, 15000, 1006],
  ['no answer', {}, 40000, 1006],
  ['no answer after an upload that has moved', { buffered: 1000 }, 80000, 1006],
  ['no answer, with nothing sent,', { sends: false }, 3000, 4000],
  ['no answer from another server', { options: { kzfast: false } }, 3000, 4000],
]) {
  test(`close(4000) reports ${name} as ${code}`, () => {
    const { clock, client, closes, open } = quiet(options);
    const ws = open();
    if (sends) client.send('last');
    ws.bufferedAmount = buffered;
    client.close(4000);
    clock.advance(15000);
    ws.bufferedAmount = 0;
    if (answer) ws.onclose({ code: answer });
    clock.advance(600000);
    assert.deepEqual(closes.map((e) => [e.at, e.code, e.wasClean, e.willReconnect]), [[at, code, code !== 1006, false]]);
  });
}
