import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import test from 'node:test';
import { constants, gzipSync } from 'node:zlib';
import { createFetch, fetch } from '../kzfast.js';

const STREAM = { 'Content-Type': 'text/event-stream', 'Kz-Session': 'ID SECRET 30000' };

// serve plays a gateway: each request gets the next of the handlers.
async function serve(t, ...handlers) {
  const requests = [];
  const server = createServer((request, response) => {
    requests.push([request.method, request.url, request.headers['kz-session'], request.headers.authorization, request.headers['content-type']].join(' ').trim());
    handlers.shift()(response);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${server.address().port}/chat?a=%20b`, requests };
}

const begins = (text) => (response) => response.writeHead(200, STREAM).write(text);
const continues = (offset, text) => (response) => response.writeHead(200, { 'Kz-Session': offset }).end(text);
const status = (code) => (response) => response.writeHead(code).end();
const POST = { method: 'POST', body: '{}', headers: { Authorization: 'key', 'Content-Type': 'application/json' } };

// cutAfterFirstRead returns the text of a response whose connection is destroyed once its first bytes are read.
async function cutAfterFirstRead(response, connection) {
  let text = '';
  for await (const bytes of response.body) {
    text += Buffer.from(bytes);
    connection().destroy();
  }
  return text;
}

test('a stream continues at its offset, and the request is not repeated', async (t) => {
  let first;
  const { url, requests } = await serve(t, (r) => begins('data: 1\n')(first = r), status(503), continues(8, '\n'));
  const response = await fetch(url, POST);
  assert.deepEqual([response.url, response.headers.has('Kz-Session')], [url, false]);
  assert.equal(await cutAfterFirstRead(response, () => first), 'data: 1\n\n');
  const again = 'GET /chat?a=%20b&.kresume=ID SECRET 8 key';
  assert.deepEqual(requests, ['POST /chat?a=%20b stream key application/json', again, again]);
});

test('a silent stream continues on a new connection', async (t) => {
  const { url } = await serve(t, begins('a'), continues(1, 'b'));
  assert.equal(await (await createFetch({ silence: 200 })(new Request(url, POST))).text(), 'ab');
});

for (const [name, reply] of Object.entries({ 'is gone': status(410), 'reaches an older release': status(200) })) {
  test(`a stream fails when it ${name}`, async (t) => {
    let first;
    const { url } = await serve(t, (r) => begins('a')(first = r), reply, status(204));
    await assert.rejects(cutAfterFirstRead(await fetch(url), () => first), /the stream was lost/);
  });
}

for (const [name, stop] of Object.entries({ 'an abort': (abort) => abort.abort(), 'a cancelled body': (_, response) => response.body.cancel() })) {
  test(`${name} reaches the gateway`, async (t) => {
    let told;
    const isTold = new Promise((resolve) => { told = resolve; });
    const { url, requests } = await serve(t, begins('a'), (r) => told(status(204)(r)));
    const abort = new AbortController();
    await stop(abort, await fetch(url, { signal: abort.signal }));
    await isTold;
    assert.equal(requests[1], 'GET /chat?a=%20b&.kresume=ID SECRET cancel');
  });
}

test('other responses pass unchanged', async (t) => {
  const { url } = await serve(t, (r) => r.writeHead(404).end('missing'));
  const response = await fetch(url);
  assert.deepEqual([response.status, await response.text()], [404, 'missing']);
});

test('a page asks another origin in the query', async (t) => {
  const { url, requests } = await serve(t, (r) => r.writeHead(200, STREAM).end('a'));
  globalThis.location = new URL('https://page.example.com/');
  t.after(() => delete globalThis.location);
  const response = await fetch(new Request(url, POST));
  assert.deepEqual([response.url, await response.text()], [url, 'a']);
  assert.deepEqual(requests, ['POST /chat?a=%20b&.kresume=stream&.kresume=gzip  key application/json']);
});

// signalling returns a handler that responds with code, and has the promise called.
function signalling(code) {
  let resolve;
  const called = new Promise((r) => { resolve = r; });
  return Object.assign((response) => resolve(status(code)(response)), { called });
}

test('leaving the page cancels a stream', async (t) => {
  const page = new EventTarget();
  globalThis.addEventListener = page.addEventListener.bind(page);
  t.after(() => delete globalThis.addEventListener);
  const cancel = signalling(204);
  const { url, requests } = await serve(t, begins('a'), cancel);
  const response = await fetch(url);
  page.dispatchEvent(new Event('pagehide'));
  await assert.rejects(response.text(), { name: 'AbortError' });
  await cancel.called;
  assert.match(requests[1], /SECRET cancel$/);
});

test('a stream is acknowledged at its start, after each step and at its end', async (t) => {
  let first;
  const [start, step, end] = [signalling(204), signalling(204), signalling(204)];
  const { url, requests } = await serve(t, (r) => (first = r).writeHead(200, { ...STREAM, 'Kz-Ack': 5000 }).flushHeaders(), start, status(503), step, end);
  const text = (await fetch(url)).text();
  await start.called;
  first.write('a'.repeat(5000));
  await step.called;
  first.end();
  await end.called;
  assert.equal((await text).length, 5000);
  assert.deepEqual(requests.slice(1).map((r) => r.split('SECRET ')[1]), ['ack 0', 'ack 5000', 'ack 5000', 'ack end']);
});

// withAcks plays a gateway without a network, whose responses to acknowledgements have these statuses; null is none at all.
// The body is 'a' after the first acknowledgement, and ends with 'b' after the last, or with 'returned' after a return.
async function withAcks(options, ...statuses) {
  let body;
  let acks = 0;
  const send = async (_, { headers }) => {
    const what = headers.get('Kz-Session');
    if (what === 'stream') return new Response(new ReadableStream({ start(c) { body = c; } }), { headers: { ...STREAM, 'Kz-Ack': 1 } });
    if (!what.includes(' ack ') && options.refusesReturns) return new Response(null, { status: 403 });
    if (!what.includes(' ack ')) return new Response('returned', { headers: { 'Kz-Session': 1 } });
    const code = statuses[acks++];
    if (acks === 1) body.enqueue(Buffer.from('a'));
    if (acks === statuses.length) {
      body.enqueue(Buffer.from('b'));
      body.close();
    }
    return code ? new Response(null, { status: code }) : new Promise(() => {});
  };
  return (await createFetch({ fetch: send, ...options })('http://127.0.0.1/')).text();
}

test('a stream whose acknowledgements get no connection returns instead', async () => {
  assert.equal(await withAcks({ silence: 0, connectTimeout: 50 }, 204, null, null, null), 'areturned');
});

test('a stream keeps its connection if no acknowledgement has ever had one', async () => {
  assert.equal(await withAcks({ silence: 0, connectTimeout: 50 }, null, null, null), 'ab');
});

test('a stream keeps its connection while refused acknowledgements explain its silence', async (t) => {
  t.mock.method(Math, 'random', () => 0.5);
  assert.equal(await withAcks({ silence: 100, refusesReturns: true }, 204, 403, 410, 204), 'ab');
});

const GZIP = { 'Content-Type': 'text/plain; kz-coding=gzip' };
const beginsGzip = (response) => response.writeHead(200, { ...STREAM, ...GZIP }).write(gzipSync('a', { finishFlush: constants.Z_SYNC_FLUSH }));

test('gzip is decoded even if a proxy hides the session', async (t) => {
  const { url } = await serve(t, (r) => r.writeHead(200, GZIP).end(gzipSync('a'.repeat(1e6))));
  const response = await fetch(url);
  assert.deepEqual([response.headers.get('Content-Type'), (await response.text()).length], ['text/plain', 1e6]);
});

const flushed = (text) => gzipSync(text, { finishFlush: constants.Z_SYNC_FLUSH });

for (const length of [0, 1, 1e6]) {
  test(`gzip without a trailer gives a slow reader all ${length} bytes`, async (t) => {
    const { url } = await serve(t, (r) => r.writeHead(200, { ...STREAM, ...GZIP }).end(length ? flushed('a'.repeat(length)) : ''));
    let got = 0;
    for await (const bytes of (await fetch(url)).body) got += await new Promise((resolve) => setTimeout(resolve, 1, bytes.length));
    assert.equal(got, length);
  });
}

for (const missing of [1, 4, 8, 9, 12]) {
  test(`gzip without its last ${missing} bytes gives what the standard fetch gives`, async (t) => {
    for (const text of ['abcdef', 'abc'.repeat(1e5)]) {
      const responds = (headers) => (r) => r.writeHead(200, headers).end(gzipSync(text).subarray(0, -missing));
      const { url } = await serve(t, responds({ 'Content-Encoding': 'gzip' }), responds({ ...STREAM, ...GZIP }));
      const want = await (await globalThis.fetch(url)).text();
      assert.equal(await (await fetch(url)).text(), want);
    }
  });
}

test('integrity is checked against the decoded body', async (t) => {
  const responds = (r) => r.writeHead(200, r.req.headers['kz-decodes'] ? GZIP : { 'Content-Encoding': 'gzip' }).end(gzipSync('a'));
  const { url } = await serve(t, responds, responds, responds);
  const hashOf = (text) => ({ integrity: `sha256-${createHash('sha256').update(text).digest('base64')}` });
  assert.equal(await (await fetch(url, hashOf('a'))).text(), 'a');
  assert.equal(await (await fetch(new Request(url, hashOf('a')))).text(), 'a');
  await assert.rejects(fetch(url, hashOf('b')));
});

for (const [name, body] of Object.entries({ mislabeled: Buffer.from('this is plain text'), corrupt: flushed('abcdef').fill(0xff, 10, 12) })) {
  test(`${name} gzip fails`, async (t) => {
    const { url } = await serve(t, (r) => r.writeHead(200, GZIP).end(body));
    await assert.rejects((await fetch(url)).text());
  });
}

test('a clone of a resumable response has its URL and body', async (t) => {
  const { url } = await serve(t, (r) => r.writeHead(200, STREAM).end('a'));
  const clone = (await fetch(url)).clone().clone();
  assert.deepEqual([clone.url, await clone.text()], [url, 'a']);
});

test('a compressed stream that is lost fails with the reason', async (t) => {
  let first;
  const { url } = await serve(t, (r) => beginsGzip(first = r), status(410), status(204));
  await assert.rejects(cutAfterFirstRead(await fetch(url), () => first), /the stream was lost/);
});

test('cancelling a compressed stream reaches the gateway', async (t) => {
  const cancel = signalling(204);
  const { url, requests } = await serve(t, beginsGzip, cancel);
  const reader = (await fetch(url)).body.getReader();
  await reader.read();
  await reader.cancel();
  await cancel.called;
  assert.match(requests[1], /SECRET cancel$/);
});

// dispatching returns a dispatcher for Node's fetch that serves a stream with one return, and notes how each request may travel.
function dispatching() {
  const protocols = [];
  const dispatch = ({ allowH2, headers }, handler) => {
    protocols.push(allowH2 === false ? 'HTTP/1.1' : 'any');
    const isReturn = new Headers(headers).get('Kz-Session') !== 'stream';
    const session = isReturn ? '1' : STREAM['Kz-Session'];
    const controller = { rawHeaders: ['Kz-Session', session].map((text) => Buffer.from(text)), abort() {}, pause() {}, resume() {} };
    handler.onRequestStart(controller);
    handler.onResponseStart(controller, 200, { 'kz-session': session }, 'OK');
    handler.onResponseData(controller, Buffer.from(isReturn ? 'b' : 'a'));
    if (isReturn) handler.onResponseEnd(controller, {});
  };
  return { dispatch, protocols };
}

const GLOBAL_DISPATCHER = Symbol.for('undici.globalDispatcher.2');

for (const [name, { isGlobal, init = () => ({}), send = () => undefined }, want] of [
  ['the global dispatcher', { isGlobal: true }, 'HTTP/1.1'],
  ['the dispatcher of the request', { init: (dispatcher) => ({ dispatcher }) }, 'HTTP/1.1'],
  ['the default dispatcher of a custom fetch', { send: (dispatcher) => (input, init) => globalThis.fetch(input, { dispatcher, ...init }) }, 'any'],
  ['a custom fetch that takes no Request', { isGlobal: true, send: () => (url, init) => globalThis.fetch(new URL(url), init) }, 'any'],
]) {
  test(`a return over TLS keeps to ${name}, with the protocol ${want}`, async (t) => {
    const dispatcher = dispatching();
    const unused = { dispatch: () => assert.fail('the request has bypassed its dispatcher') };
    new Headers(); // loads the runtime's fetch, which sets the global dispatcher
    const original = globalThis[GLOBAL_DISPATCHER];
    globalThis[GLOBAL_DISPATCHER] = isGlobal ? dispatcher : unused;
    t.after(() => { globalThis[GLOBAL_DISPATCHER] = original; });
    const response = await createFetch({ silence: 50, fetch: send(dispatcher) })('https://127.0.0.1/', init(dispatcher));
    assert.deepEqual([await response.text(), dispatcher.protocols], ['ab', ['any', want]]);
  });
}
