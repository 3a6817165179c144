import assert from 'node:assert/strict';
import test from 'node:test';
import WebSocket from 'ws';
import { Client, ReconnectingWebSocket } from '../kzfast.js';
import { connect } from './connect.js';
import { BEAT, FakeSocket, quiet } from './quiet.js';
import { N, R, echo, startServer } from './server.js';

const bytes = async (blob) => [...new Uint8Array(await blob.arrayBuffer())];

test('opens on N, sends and receives text and binary', async (t) => {
  const s = await startServer(t);
  s.handlers['/echo'] = echo;
  const { client, next } = connect(t, s.base + '/echo?topic=a');
  const open = await next('open');
  assert.equal(open.member, s.base + '/echo?topic=a');
  assert.equal(client.member, open.member);
  assert.deepEqual(s.requests, ['/echo?topic=a&.kl=Y']);
  assert.equal(client.send('héllo'), true);
  assert.equal((await next('message')).data, 'héllo');
  client.send(new Uint8Array([1, 2, 3]));
  assert.deepEqual(await bytes((await next('message')).data), [1, 2, 3]);
  client.binaryType = 'arraybuffer';
  client.send(new Uint8Array([4, 5]));
  assert.deepEqual([...new Uint8Array((await next('message')).data)], [4, 5]);
  client.close(1000, 'bye');
  assert.deepEqual(await next('close').then(({ code, reason, willReconnect }) => ({ code, reason, willReconnect })),
    { code: 1000, reason: 'bye', willReconnect: false });
  assert.equal(client.readyState, client.CLOSED);
});

for (const form of ['binary', 'text']) {
  test(`follows R as ${form}, and N as ${form}`, async (t) => {
    const s = await startServer(t);
    const send = (ws, d) => ws.send(form === 'text' ? d.toString() : d);
    s.handlers['/b'] = (ws) => { send(ws, R(s.base + '/member?.kl=Y')); ws.close(1000); };
    s.handlers['/member'] = (ws) => send(ws, N);
    const { next } = connect(t, s.base + '/b');
    assert.equal((await next('open')).member, s.base + '/member');
    assert.deepEqual(s.requests, ['/b?.kl=Y', '/member?.kl=Y']);
  });
}

test('anything else than a directive is application data', async (t) => {
  const s = await startServer(t);
  s.handlers['/plain'] = (ws) => ws.send('hello');
  const { next } = connect(t, s.base + '/plain');
  await next('open');
  assert.equal((await next('message')).data, 'hello');
});

test('the first message has the type that was asked for, too', async (t) => {
  const s = await startServer(t);
  s.handlers['/plain'] = (ws) => ws.send(new Uint8Array([1, 2]));
  const { next } = connect(t, s.base + '/plain');
  assert.deepEqual(await bytes((await next('message')).data), [1, 2]);
});

test('what is sent without a connection is kept, up to a limit, and goes after what is sent at the opening', async (t) => {
  const s = await startServer(t);
  s.handlers['/echo'] = echo;
  const { client, next } = connect(t, s.base + '/echo', { maxQueued: 2 });
  client.onopen = () => client.send('login');
  assert.deepEqual(['one', 'two', 'three'].map((m) => client.send(m)), [true, true, false]);
  assert.equal(client.bufferedAmount, 6);
  for (const want of ['login', 'one', 'two']) assert.equal((await next('message')).data, want);
  s.sockets.at(-1).terminate();
  await next('close');
  client.send('four');
  for (const want of ['login', 'four']) assert.equal((await next('message')).data, want);
  client.close();
  assert.equal(client.send('five'), false);
});

test('a function answers the URL of each attempt, such as one with a new token', async (t) => {
  const s = await startServer(t);
  s.handlers['/echo'] = echo;
  const answers = [
    () => s.base + '/echo?token=1',
    () => { throw new Error('not logged in'); },
    async () => new URL(s.base + '/echo?token=2'),
    () => 'ftp://x/',
    () => s.base + '/echo?token=3',
  ];
  const { client, next } = connect(t, () => answers.shift()());
  assert.equal(client.url, '');
  await next('open');
  s.sockets.at(-1).close(1008, 'the token has ended');
  assert.deepEqual([(await next('close')).code, (await next('close')).reason], [1008, 'no URL: not logged in']);
  assert.equal((await next('open')).member, s.base + '/echo?token=2');
  s.sockets.at(-1).terminate();
  await next('close');
  assert.match((await next('error')).message, /no URL: not a WebSocket URI/);
  await next('open');
  assert.equal(client.url, s.base + '/echo?token=3');
});

test('a silent server counts as open', async (t) => {
  const s = await startServer(t);
  s.handlers['/silent'] = () => {};
  const { next } = connect(t, s.base + '/silent', { directiveTimeout: 1 });
  await next('open');
});

test('delivers directive look-alikes once open', async (t) => {
  const s = await startServer(t);
  s.handlers['/echo'] = echo;
  const { client, next } = connect(t, s.base + '/echo');
  await next('open');
  client.send('\uf0ffN');
  assert.equal((await next('message')).data, '\uf0ffN');
});

test('follows HTTP redirects where they can be seen', async (t) => {
  const s = await startServer(t);
  s.refuse['/b'] = [`302 Found\r\nlocation: ${s.base.replace('ws:', 'http:')}/echo`];
  s.handlers['/echo'] = echo;
  const { next } = connect(t, s.base + '/b');
  assert.equal((await next('open')).member, s.base + '/echo');
});

test('returns to the original URI after a kill', async (t) => {
  const s = await startServer(t);
  let n = 0;
  s.handlers['/b'] = (ws) => ws.send(R(`${s.base}/m${++n}`));
  s.handlers['/m1'] = s.handlers['/m2'] = echo;
  const { next, delays } = connect(t, s.base + '/b');
  assert.equal((await next('open')).member, s.base + '/m1');
  s.sockets.at(-1).terminate();
  const close = await next('close');
  assert.equal(close.code, 1006);
  assert.equal(close.willReconnect, true);
  assert.equal((await next('open')).member, s.base + '/m2');
  assert.deepEqual(delays, [500]); // half of the first second
  assert.deepEqual(s.requests, ['/b', '/m1', '/b', '/m2'].map((p) => p + '?.kl=Y'));
});

test('keeps cookies where they can be seen', async (t) => {
  const s = await startServer(t);
  const got = [];
  s.refuse['/b'] = [`302 Found\r\nSet-Cookie: first=1; Path=/\r\nlocation: ${s.base.replace('ws:', 'http:')}/b/x`];
  s.cookies['/b/x'] = ['member=m1; Path=/b; HttpOnly', 'here=x', 'other=2; Path=/elsewhere', 'safe=3; Path=/; Secure', 'old=4; Path=/; Max-Age=0'];
  s.handlers['/b/x'] = s.handlers['/b'] = (ws, req) => { got.push(req.headers.cookie); echo(ws); };
  const { next } = connect(t, s.base + '/b');
  await next('open');
  s.sockets.at(-1).terminate();
  await next('close');
  s.cookies['/b'] = ['member=m2; Path=/b', 'first=; Path=/; Expires=Thu, 01 Jan 1970 00:00:00 GMT'];
  await next('open');
  s.sockets.at(-1).terminate();
  await next('close');
  await next('open');
  assert.deepEqual(got, ['first=1', 'first=1; member=m1; here=x', 'here=x; member=m2']);
});

for (const [code, cookie] of [[1011, 'login=1'], [1013, 'gwha-a=m1; login=1'], [1001, 'gwha-a=m1; login=1']]) {
  test(`has the cookies ${cookie} after an early close with ${code}`, async (t) => {
    const s = await startServer(t);
    const got = [];
    s.cookies['/b'] = ['gwha-a=m1; Path=/b', 'login=1; Path=/b'];
    s.handlers['/b'] = (ws, req) => { got.push(req.headers.cookie); echo(ws); };
    const { next } = connect(t, s.base + '/b');
    await next('open');
    s.sockets.at(-1).close(code);
    await next('close');
    await next('open');
    assert.deepEqual(got, [undefined, cookie]);
  });
}

for (const status of [502, 503, 504]) {
  test(`keeps the affinity cookie of a refusal with ${status}`, async (t) => {
    const s = await startServer(t);
    const got = [];
    s.refuse['/b'] = [`${status} No\r\nSet-Cookie: gwha-a=dated; Path=/b`];
    s.handlers['/b'] = (ws, req) => { got.push(req.headers.cookie); echo(ws); };
    const { next } = connect(t, s.base + '/b');
    await next('close');
    await next('open');
    assert.deepEqual(got, ['gwha-a=dated']);
  });
}

test('returns to the original URI when the redirected member is dead', async (t) => {
  const s = await startServer(t);
  const answers = [R('ws://127.0.0.1:1/dead'), N];
  s.handlers['/b'] = (ws) => ws.send(answers.shift());
  const { next, delays } = connect(t, s.base + '/b');
  assert.equal((await next('open')).member, s.base + '/b');
  assert.deepEqual(delays, []); // at once
});

test('waits when two members in a row do not take it', async (t) => {
  const s = await startServer(t);
  s.refuse['/full'] = ['503 Service Unavailable', '503 Service Unavailable', '503 Service Unavailable'];
  const answers = [R(s.base + '/full'), R(s.base + '/full'), R(s.base + '/full'), N, R(s.base + '/full')];
  s.refuse['/full'].push('404 Not Found');
  s.handlers['/b'] = (ws) => ws.send(answers.shift() ?? N);
  const { next, delays } = connect(t, s.base + '/b');
  await next('open');
  assert.deepEqual(delays, [500, 500]);
  s.sockets.at(-1).terminate();
  await next('open'); // a member that does not know us is none of the public address
});

test('stays with who answers at the public address when members do not take it', async (t) => {
  const s = await startServer(t);
  let n = 0;
  s.handlers['/b'] = (ws, req) => { if (req.url.includes('.kl=Y')) ws.send(R(`${s.base}/m${++n}`)); else echo(ws); };
  s.refuse = { '/m1': ['403 Forbidden'], '/m2': ['403 Forbidden'] };
  const { client, next } = connect(t, s.base + '/b', { heartbeat: 0 });
  assert.equal((await next('open')).member, s.base + '/b');
  s.sockets.at(-1).terminate();
  await next('open');
  assert.deepEqual(s.requests, ['/b?.kl=Y', '/m1?.kl=Y', '/b?.kl=Y', '/m2?.kl=Y', '/b', '/b']);
});

test('waits and tries again while there is no member', async (t) => {
  const s = await startServer(t);
  const answers = [R(), R(), R(), N];
  s.handlers['/b'] = (ws) => ws.send(answers.shift());
  const { next, delays } = connect(t, s.base + '/b');
  await next('open');
  assert.deepEqual(delays, [250, 500, 1000]); // half of 500 * 2**n
});

test('back-off is bounded and starts over after a stable time', async (t) => {
  const s = await startServer(t);
  let now = 0;
  const refuse = Array.from({ length: 9 }, () => '500 Internal Error');
  s.refuse['/echo'] = refuse;
  s.handlers['/echo'] = echo;
  const { client, next, delays } = connect(t, s.base + '/echo', { clock: { now: () => now } });
  await next('open');
  assert.deepEqual(delays, [500, 500, 1000, 2000, 4000, 8000, 15000, 15000, 15000]);
  now += 4999;
  s.sockets.at(-1).close(1001);
  await next('open');
  assert.equal(delays.at(-1), 15000);
  now += 5000;
  s.sockets.at(-1).close(1011);
  await next('open');
  assert.equal(delays.at(-1), 250);
  s.sockets.at(-1).close(1013);
  await next('open');
  assert.equal(delays.at(-1), 500); // a failure: nothing was said
  for (const code of [1001, 1012, 1013]) {
    client.send('hello');
    await next('message');
    s.sockets.at(-1).close(code);
    await next('open');
    assert.equal(delays.at(-1), 250);
  }
  client.send('hello');
  await next('message');
  s.sockets.at(-1).close(1011);
  await next('open');
  assert.equal(delays.at(-1), 500);
});

test('Retry-After is a minimum', async (t) => {
  const s = await startServer(t);
  s.refuse['/echo'] = ['503 Service Unavailable\r\nRetry-After: 7', '429 Too Many Requests\r\nRetry-After: Thu, 01 Jan 1970 00:00:09 GMT', '503 Service Unavailable\r\nRetry-After: x'];
  s.handlers['/echo'] = echo;
  const { next, delays } = connect(t, s.base + '/echo', { clock: { now: () => 1000 } });
  await next('open');
  assert.deepEqual(delays, [7500, 8500, 1000]);
});

for (const code of [1001, 1011, 1012, 1013, 1014]) {
  test(`reconnects after ${code}`, async (t) => {
    const s = await startServer(t);
    s.handlers['/echo'] = echo;
    const { next } = connect(t, s.base + '/echo');
    await next('open');
    s.sockets.at(-1).close(code);
    await next('open');
  });
}

test('reconnects after a close without code', async (t) => {
  const s = await startServer(t);
  s.handlers['/echo'] = echo;
  const { next } = connect(t, s.base + '/echo');
  await next('open');
  s.sockets.at(-1).close();
  assert.equal((await next('close')).code, 1005);
  await next('open');
});

for (const code of [1000, 1002, 1003, 1007, 1008, 1009, 1010, 4000]) {
  test(`ends after ${code}`, async (t) => {
    const s = await startServer(t);
    s.handlers['/echo'] = echo;
    const { next } = connect(t, s.base + '/echo');
    await next('open');
    s.sockets.at(-1).close(code, 'because');
    const { code: got, reason, willReconnect } = await next('close');
    assert.deepEqual([got, reason, willReconnect], [code, 'because', false]);
  });
}

for (const status of ['400 Bad Request', '401 Unauthorized', '403 Forbidden', '404 Not Found', '302 Found']) {
  test(`ends after HTTP ${status}`, async (t) => {
    const s = await startServer(t);
    s.refuse['/echo'] = [status];
    const { next } = connect(t, s.base + '/echo');
    const e = await next('close');
    assert.match(e.reason, new RegExp(status.slice(0, 3)));
    assert.equal(e.willReconnect, false);
  });
}

test('refuses loops, chains that are too long, downgrades and nonsense', async (t) => {
  const s = await startServer(t);
  s.handlers['/self'] = (ws) => ws.send(R(s.base + '/self'));
  s.handlers['/a'] = (ws) => ws.send(R(s.base + '/self2'));
  s.handlers['/self2'] = (ws) => ws.send(R(s.base + '/a?.kl=Y'));
  for (let i = 0; i < 7; i++) s.handlers['/chain' + i] = i === 6 ? echo : (ws) => ws.send(R(`${s.base}/chain${i + 1}`));
  s.handlers['/ftp'] = (ws) => ws.send(R('ftp://x/'));
  for (const [path, reason] of [
    ['/self', /loop at .*\/self$/], ['/a', /loop at .*\/a$/], ['/chain0', /more than 5/], ['/ftp', /invalid URI/],
  ]) {
    const { next } = connect(t, s.base + path);
    const e = await next('close');
    assert.match(e.reason, reason);
    assert.equal(e.willReconnect, false);
  }
  const { next } = connect(t, s.base + '/chain1');
  assert.equal((await next('open')).member, s.base + '/chain6');
});

test('a server that answers heartbeats lives, and nobody else hears them', () => {
  const { clock, client, got, closes, open } = quiet();
  const ws = open();
  assert.match(ws.url, /\.kl=Y&\.kh=i{16}&\.kh=progress&\.kresume=i{16}&\.kmove=i{16}&\.kpos=$/);
  for (let i = 0; i < 100; i++) {
    clock.advance(2250);
    assert.equal(ws.sent.length, i + 1);
    ws.onmessage({ data: ws.sent.at(-1) });
  }
  assert.deepEqual(new Set(ws.sent), new Set([BEAT]));
  ws.onmessage({ data: 'news' });
  assert.deepEqual([got, closes, client.readyState, client.url], [['news'], [], 1, 'ws://b/x']);
  client.close();
});

test('a silent death is noticed within 5 s, also after traffic', () => {
  const { clock, client, closes, open } = quiet();
  open();
  clock.advance(1000);
  FakeSocket.list.at(-1).onmessage({ data: 'the last words' });
  clock.advance(5000);
  assert.deepEqual(closes.map(({ code, reason, willReconnect }) => [code, reason, willReconnect]), [[1006, 'server silent', true]]);
  assert.ok(closes[0].at - 1000 <= 5000, `after ${closes[0].at - 1000} ms`);
  client.close();
});

test('a server is given time for much that was sent, and for one long message', () => {
  const { clock, client, closes, open } = quiet({ lossDelay: 0 });
  open();
  client.send('x'.repeat(10 * 65536));
  clock.advance(4500 + 10 * 1125 - 1);
  assert.equal(closes.length, 0);
  clock.advance(1);
  assert.equal(closes.length, 1);
  open();
  clock.advance(8999);
  assert.equal(closes.length, 1);
  clock.advance(1);
  assert.equal(closes.length, 2);
  client.close();
});

test('a server that talks is given no longer after each loss', () => {
  const { clock, client, closes, open } = quiet({ lossDelay: 0, baseDelay: 0 });
  for (let i = 0; i < 5; i++) {
    const ws = open();
    for (let s = 0; s < 100; s++) {
      clock.advance(1000);
      ws.onmessage({ data: 'news' });
    }
    const last = clock.now();
    clock.advance(5000);
    assert.equal(closes.length, i + 1, `loss ${i} not seen after ${clock.now() - last} ms`);
  }
  client.close();
});

test('news from the server does not hurry an upload', () => {
  const { clock, client, closes, open } = quiet();
  const ws = open();
  client.send('x'.repeat(10 * 65536));
  ws.bufferedAmount = 9 * 65536;
  ws.onmessage({ data: 'news' });
  clock.advance(4500 + 9 * 1125 - 1);
  assert.equal(closes.length, 0);
  clock.advance(1);
  assert.equal(closes.length, 1);
  client.close();
});

test('a server that says something and goes, again and again, is asked less often', () => {
  const { clock, client, closes, open } = quiet();
  for (const lasts of [0, 0, 0, 0, 0, 0, 0, 5000, 0]) {
    const ws = open();
    ws.onmessage({ data: 'full' });
    clock.advance(lasts / 2);
    ws.onmessage({ data: 'full' });
    clock.advance(lasts / 2);
    ws.onclose({ code: 1012, reason: '' });
    clock.advance(closes.at(-1).delay);
  }
  assert.deepEqual(closes.map((e) => e.delay), [250, 250, 250, 250, 250, 500, 1000, 250, 250]);
  client.close();
});

test('an option that is undefined has its default', () => {
  const { clock, client } = quiet({ connectTimeout: undefined, baseDelay: undefined, heartbeat: undefined });
  const began = FakeSocket.list.length;
  assert.match(FakeSocket.list.at(-1).url, /\.kh=/);
  clock.advance(2999);
  assert.deepEqual([client.readyState, FakeSocket.list.length], [client.CONNECTING, began]);
  client.close();
});

test('other servers are sent no heartbeat, and none are asked for with 0', () => {
  for (const [options, greeting] of [[{}, []], [{ heartbeat: 0 }, []]]) {
    const { clock, client, closes, open } = quiet(options, greeting);
    const ws = open();
    clock.advance(3600000);
    assert.deepEqual([ws.sent, closes, client.readyState], [[], [], client.OPEN]);
    assert.equal(ws.url.includes('.kh='), options.heartbeat !== 0);
    client.close();
  }
});

test('a handshake is given more time when several in a row took too long', () => {
  const { clock, client } = quiet({ baseDelay: 0, lossDelay: 0 });
  const began = FakeSocket.list.length;
  for (const [i, ms] of [3000, 3000, 6000, 12000, 12000].entries()) {
    clock.advance(ms - 1);
    assert.equal(FakeSocket.list.length, began + i);
    clock.advance(1);
    assert.equal(FakeSocket.list.length, began + i + 1);
  }
  client.close();
});

test('refuses wss to ws', () => {
  const { clock, closes } = quiet({}, [], 'wss://b/x');
  const ws = FakeSocket.list.at(-1);
  assert.match(ws.url, /^wss:\/\/b\/x\?\.kl=Y&/);
  ws.readyState = 1;
  ws.onopen({});
  ws.onmessage({ data: '\uf0ffRws://m/x?.kl=Y' });
  clock.advance(60000);
  assert.deepEqual(closes.map((e) => [e.reason, e.willReconnect]), [['redirect from wss to ws://m/x refused', false]]);
  assert.equal(ws.readyState, 3);
});

test('does not wait any longer when the network is back', (t) => {
  const page = new EventTarget();
  globalThis.addEventListener = page.addEventListener.bind(page);
  t.after(() => { delete globalThis.addEventListener; });
  const { clock, client, closes } = quiet();
  const began = FakeSocket.list.length;
  const online = () => { page.dispatchEvent(new Event('online')); return FakeSocket.list.length - began; };
  assert.equal(online(), 0); // it is connecting
  FakeSocket.list.at(-1).onclose({ code: 1006, reason: '' });
  assert.equal(closes[0].delay, 500);
  assert.equal(online(), 1);
  clock.advance(500);
  assert.equal(online(), 1);
  FakeSocket.list.at(-1).onclose({ code: 1006, reason: '' });
  client.close();
  assert.equal(online(), 1);
});

test('a handshake that takes too long is a loss', async (t) => {
  const { next } = connect(t, 'ws://b/x', { WebSocket: FakeSocket, connectTimeout: 1 });
  const e = await next('close');
  assert.deepEqual([e.code, e.reason], [1006, 'connect timeout']);
  assert.equal(FakeSocket.list.at(-1).readyState, 3);
});

test('close in a listener stops everything', async (t) => {
  const s = await startServer(t);
  s.handlers['/echo'] = echo;
  const story = [];
  const { client, next } = connect(t, s.base + '/echo');
  client.onopen = () => {
    client.close();
    story.push(client.readyState); // the event comes later, as with any WebSocket
    client.addEventListener('close', (e) => story.push(e.code));
  };
  client.onclose = () => story.push('closed');
  await next('close');
  assert.deepEqual(story, [3, 'closed', 1000]);
});

test('says what is missing', () => {
  const had = globalThis.WebSocket;
  delete globalThis.WebSocket;
  try {
    assert.throws(() => new ReconnectingWebSocket('ws://x/'), /package 'ws'/);
  } finally {
    if (had) globalThis.WebSocket = had;
  }
  assert.throws(() => new ReconnectingWebSocket('ftp://x/', { WebSocket }), /not a WebSocket URI/);
});

// members starts two behind the balancer /b. Each asks those who come to move when
// told so; /b leads to the member whose turn it is.
async function members(t) {
  const s = await startServer(t);
  let ready;
  const m = { ready: new Promise((r) => { ready = r; }), base: s.base, turn: '/one', sockets: {}, heard: [], ends: [] };
  s.handlers['/b'] = (ws) => { ws.send(R(s.base + m.turn)); ws.close(1000); };
  for (const path of ['/one', '/two']) {
    s.handlers[path] = (ws, req) => {
      const word = /[.]kmove=(\w+)&[.]kback=Y/.exec(req.url)[1];
      ws.leave = () => { m.turn = '/two'; ws.send('\uf0ffM' + word); };
      ws.answer = (data) => ws.send(`${path} ${data}`);
      ws.on('message', (data) => {
        m.heard.push(`${path} ${data}`);
        if (!`${data}`.startsWith('slow')) ws.answer(data);
      });
      ws.on('close', (code, reason) => m.ends.push(`${path} ${code} ${reason}`));
      m.sockets[path] = ws;
      ws.send(N);
      if (path === '/two') ws.on('pong', ready).ping();
    };
  }
  return m;
}

test('a move is deferred ten times at most, and the client keeps its connection', async (t) => {
  const s = await startServer(t);
  let deferred = 0;
  s.handlers['/b'] = (ws, req) => {
    if (req.url.includes('.kback=M')) {
      deferred++;
      return ws.send(R(''));
    }
    ws.send(N);
    if (s.requests.length === 1) ws.send('\uf0ffM' + /[.]kmove=(\w+)/.exec(req.url)[1]);
  };
  const client = new ReconnectingWebSocket(s.base + '/b', { WebSocket, baseDelay: 20 });
  t.after(() => client.close());
  const end = await new Promise((done) => { client.onclose = done; });
  assert.deepEqual([end.moved, deferred], [true, 10]);
});

test('moves without a gap: every message is answered once, in order', async (t) => {
  const m = await members(t);
  const story = [];
  const answers = [];
  let sent = 0;
  await new Promise((done) => {
    const client = new ReconnectingWebSocket(m.base + '/b', { WebSocket, responseTimeout: 1000 });
    t.after(() => client.close());
    client.onclose = (e) => story.push(`close ${e.code} ${e.moved}`);
    client.onopen = (e) => {
      story.push(`open ${e.moved}`);
      if (sent === 0) client.send(`${++sent}`);
    };
    client.onmessage = (e) => {
      answers.push(e.data);
      if (sent === 50) m.sockets['/one'].leave();
      if (answers.at(-1).startsWith('/two') && m.ends.length > 0) return done();
      setTimeout(() => {
        assert.equal(client.readyState, client.OPEN);
        client.send(`${++sent}`);
      }, 1);
    };
  });
  assert.deepEqual(answers.map((a) => Number(a.split(' ')[1])), answers.map((_, i) => i + 1));
  assert.deepEqual(m.ends, ['/one 1000 moved']);
  assert.deepEqual(story, ['open false', 'close 1012 true', 'open true']);
});

test('an answer that takes longer than the move still comes, once', async (t) => {
  const m = await members(t);
  const { client, next, events } = connect(t, m.base + '/b');
  await next('open');
  client.send('slow');
  const old = m.sockets['/one'];
  old.leave();
  assert.equal((await next('close')).moved, true);
  await next('open');
  client.send('quick');
  assert.equal((await next('message')).data, '/two quick');
  old.answer('slow');
  assert.equal((await next('message')).data, '/one slow');
  assert.deepEqual(m.heard, ['/one slow', '/two quick']);
  assert.equal(events.length, 0);
});

test('a lost member is no loss when the next one is ready', async (t) => {
  const m = await members(t);
  const { client, next, delays } = connect(t, m.base + '/b');
  await next('open');
  client.send('slow');
  m.sockets['/one'].leave();
  await m.ready; // it has read what /two said first
  m.sockets['/one'].terminate();
  assert.equal((await next('close')).moved, true);
  assert.equal((await next('open')).member, m.base + '/two');
  assert.deepEqual(delays, []);
});

test('what is sent while the connection closes goes to the next one', () => {
  const { clock, client, open } = quiet();
  const ws = open();
  ws.readyState = 2; // the server's close frame is here, the close event is not
  assert.equal(client.send('one'), true);
  ws.onclose({ code: 1012, reason: '' });
  client.send('two');
  clock.advance(1000);
  assert.deepEqual(open().sent, ['one', 'two']);
});

test('what is kept stays as it was when it was sent', () => {
  const { client, open } = quiet();
  const buffer = new Uint8Array([0, 1, 2, 3]);
  client.send(buffer.subarray(1, 3));
  client.send(buffer.buffer);
  client.send(new DataView(buffer.buffer, 2));
  buffer.fill(9);
  assert.deepEqual(open().sent.map((data) => [...new Uint8Array(data)]), [[1, 2], [0, 1, 2, 3], [2, 3]]);
});

test('keeps as many bytes as were allowed', () => {
  const { client, open } = quiet({ maxQueuedBytes: 20 });
  assert.deepEqual([new Float64Array(2), 'hello', 'four', ''].map((data) => client.send(data)), [true, false, true, true]);
  assert.equal(client.bufferedAmount, 20);
  open();
  assert.equal(client.bufferedAmount, 0);
});

test('a number is sent as text, and the server is not taken for lost', () => {
  const { clock, client, closes, open } = quiet();
  const ws = open();
  client.send(42);
  clock.advance(3000);
  assert.deepEqual(ws.sent, [42, BEAT]);
  assert.deepEqual(closes, []);
});

test('moves on when the member that it moves to leaves as well', () => {
  const { clock, client, closes, open } = quiet();
  const move = { data: '\uf0ffMiiiiiiiiiiiiiiii' };
  const first = open();
  client.send('a message without an answer');
  first.onmessage(move);
  clock.advance(0);
  const second = open();
  second.onmessage(move);
  clock.advance(1100);
  assert.deepEqual(closes.map((e) => e.moved), [true]);
  const third = open();
  clock.advance(0);
  client.send('hello');
  assert.deepEqual(third.sent, ['hello']);
  assert.equal(closes.length, 2);
  client.close();
  clock.advance(100000);
  assert.deepEqual(FakeSocket.list.slice(-3).map((ws) => ws.readyState), [3, 3, 3]);
});

test('the type of binary data is left to the client', () => {
  const { client, open } = quiet();
  client.binaryType = 'arraybuffer';
  assert.equal(open().binaryType, 'arraybuffer'); // Node takes any other value for 'blob'
});

test('Client tells older programs each change of state, and the server nothing new', async (t) => {
  const s = await startServer(t);
  const urls = [];
  const told = [];
  class Socket extends WebSocket {
    constructor(url, ...rest) { super(url, ...rest); urls.push(url); }
  }
  s.handlers['/echo'] = echo;
  await new Promise((done) => {
    const client = new Client(s.base + '/echo', { WebSocket: Socket, binaryType: 'nodebuffer', lossDelay: 1 });
    assert.equal(client.send('before it is open'), false);
    client.onstate = ({ state }) => told.push(state);
    client.onopen = ({ member }) => { told.push(`onopen ${member === s.base + '/echo'}`); client.send(Buffer.from('hello')); };
    client.onclose = ({ code, willReconnect }) => told.push(`onclose ${code} ${willReconnect}`);
    client.onmessage = ({ data }) => {
      told.push(data.toString('utf8'));
      if (urls.length === 1) return s.sockets.at(-1).terminate();
      client.close();
      told.push(client.state);
      done();
    };
  });
  assert.deepEqual(urls, Array(2).fill(`${s.base}/echo?.kl=Y`));
  assert.deepEqual(told, [
    'connecting', 'open', 'onopen true', 'hello', 'onclose 1006 true', 'waiting',
    'connecting', 'open', 'onopen true', 'hello', 'closed', 'onclose 1000 false', 'closed',
  ]);
});
