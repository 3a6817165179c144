// fetch on slow and odd paths: connections that only seem dead, redirects, the back/forward cache and service workers.
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import test from 'node:test';
import { createFetch } from '../kzfast.js';

const URI = 'https://app.test/chat';

/** A Gateway answers without a network. `await next()` gives a test each request after the first, to answer as it likes. */
class Gateway {
  #requests = [];
  #wake = () => {};

  /** @param {object} options of createFetch @param {Record<string, string | number>} headers of the first response */
  async begin(options, headers = {}) {
    const body = new ReadableStream({ start: (c) => { this.body = c; }, cancel: () => { this.isDropped = true; } });
    const send = (url, init) => new Promise((resolve, reject) => {
      const command = init.headers.get('Kz-Session').replace('SECRET ', '');
      if (command === 'stream') return resolve(new Response(body, { headers: { 'Kz-Session': 'ID SECRET 30000', ...headers } }));
      this.#requests.push({ url, command, init, fail: reject, respond: (...args) => resolve(new Response(...args)) });
      this.#wake();
    });
    this.response = await createFetch({ fetch: send, ...options })(URI);
    return this;
  }

  async next() {
    while (this.#requests.length === 0) await new Promise((resolve) => { this.#wake = resolve; });
    return this.#requests.shift();
  }

  /** @param {string} text */
  write(text) { this.body.enqueue(new TextEncoder().encode(text)); }
}

/** Sets globals for one test. */
function pretend(t, globals) {
  for (const [name, value] of Object.entries(globals)) {
    const before = Object.getOwnPropertyDescriptor(globalThis, name);
    Object.defineProperty(globalThis, name, { value, configurable: true });
    t.after(() => (before ? Object.defineProperty(globalThis, name, before) : delete globalThis[name]));
  }
}

const settle = () => new Promise(setImmediate);

for (const [name, answer] of Object.entries({
  denied: (r) => r.respond(null, { status: 410 }),
  'answered by a cache': (r) => r.respond(null, { status: 204 }),
  unauthorized: (r) => r.respond(null, { status: 401 }),
  unreachable: (r) => r.fail(new TypeError('Failed to fetch')),
})) {
  test(`a stream that pauses outlasts its grace period while returns are ${name}`, async () => {
    const gateway = await new Gateway().begin({ silence: 5 }, { 'Kz-Session': 'ID SECRET 1' });
    const text = gateway.response.text();
    for (let i = 0; i < 3; i++) answer(await gateway.next());
    gateway.write('whole');
    gateway.body.close();
    assert.equal(await text, 'whole');
  });
}

test('bytes that arrive during a return are delivered once', async () => {
  const gateway = await new Gateway().begin({ silence: 5, connectTimeout: 0 });
  const text = gateway.response.text();
  const request = await gateway.next();
  assert.deepEqual([request.command, gateway.isDropped], ['0', undefined]);
  gateway.write('abc');
  await settle();
  request.respond(ReadableStream.from(['ab', 'cde'].map((s) => Buffer.from(s))), { headers: { 'Kz-Session': 0 } });
  assert.deepEqual([await text, gateway.isDropped], ['abcde', true]);
});

test('a refusal from before a cut does not decide on the stream', async () => {
  const gateway = await new Gateway().begin({ silence: 5, connectTimeout: 0 });
  const text = gateway.response.text();
  const early = await gateway.next();
  gateway.body.error(new TypeError('cut'));
  await settle();
  early.respond(null, { status: 410 });
  (await gateway.next()).respond('rest', { headers: { 'Kz-Session': 0 } });
  assert.equal(await text, 'rest');
});

test('a silent stream fails once its owner has no connection for it', async () => {
  const gateway = await new Gateway().begin({ silence: 5, connectTimeout: 60000 });
  const failed = assert.rejects(gateway.response.text(), /the stream was lost/);
  (await gateway.next()).respond(null, { status: 410, headers: { 'Kz-Session': 'lost' } });
  await failed;
});

test('an acknowledgement waits for as long as bytes arrive', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const gateway = await new Gateway().begin({ silence: 0, connectTimeout: 3000 }, { 'Kz-Ack': 1 });
  gateway.write('a');
  const { signal } = (await gateway.next()).init;
  for (let i = 0; i < 5; i++) {
    gateway.write('a');
    await settle();
    t.mock.timers.tick(3000);
  }
  await settle();
  assert.equal(signal.aborted, false);
  t.mock.timers.tick(3000);
  await settle();
  assert.equal(signal.aborted, true);
  await gateway.response.body.cancel();
});

test('requests are signed with the key, which neither they nor the application get', async () => {
  const gateway = await new Gateway().begin({}, { 'Kz-Key': 'KEY' });
  const proof = (text) => `${text[0]} ${createHmac('sha256', 'KEY').update(text).digest('hex').slice(0, 32)}`;
  const failed = assert.rejects(gateway.response.text());
  gateway.body.error(new TypeError('cut'));
  for (const [text, status] of [['1 0', 503], ['2 0', 410], ['0 cancel', 204]]) {
    const request = await gateway.next();
    assert.deepEqual([...request.init.headers], [['kz-proof', proof(text)], ['kz-session', `SECRET ${text.slice(2)}`]]);
    request.respond(null, { status });
  }
  await failed;
  assert.equal(gateway.response.headers.has('Kz-Key'), false);
});

test('a stream continues in a page that comes back from the back/forward cache', async (t) => {
  const page = new EventTarget();
  pretend(t, { addEventListener: page.addEventListener.bind(page) });
  const gateway = await new Gateway().begin({});
  page.dispatchEvent(Object.assign(new Event('pagehide'), { persisted: true }));
  gateway.write('whole');
  gateway.body.close();
  assert.equal(await gateway.response.text(), 'whole');
});

test('a service worker sees no relabeled gzip, and no URL of a session twice', async (t) => {
  pretend(t, { location: new URL(URI), navigator: { serviceWorker: { controller: {} } } });
  await createFetch({ fetch: async (_, { headers }) => new Response(assert.equal(headers.get('Kz-Decodes'), null)) })(URI);
  const gateway = await new Gateway().begin({}, { 'Kz-Ack': 1000 });
  const ack = await gateway.next();
  await gateway.response.body.cancel();
  assert.notEqual((await gateway.next()).url, ack.url);
});

/** Returns a fetch whose requests get these responses in turn, or fail with them, and the list of those requests. */
function scripted(...responses) {
  const requests = [];
  const send = async (url, init) => {
    requests.push(`${init?.method ?? 'GET'} ${url} ${[...new Headers(init?.headers).keys()]}`);
    if (responses[0] instanceof Error) throw responses.shift();
    return responses.shift();
  };
  return { fetch: createFetch({ fetch: send }), requests };
}

test('a GET whose redirect fails its preflight is made without our headers', async (t) => {
  pretend(t, { location: new URL(URI) });
  const { fetch, requests } = scripted(new TypeError('Failed to fetch'), new Response('file'));
  assert.equal(await (await fetch(URI)).text(), 'file');
  assert.deepEqual(requests, [`GET ${URI} kz-decodes,kz-session`, `GET ${URI} `]);
});

test('a POST that fails is never repeated', async (t) => {
  pretend(t, { location: new URL(URI) });
  await assert.rejects(scripted(new TypeError('Failed to fetch'), new Response('again')).fetch(URI, { method: 'post' }), TypeError);
});

for (const [target, headers] of [['https://store.test/file?signed', 'accept'], ['https://app.test/next', 'accept,authorization,kz-decodes,kz-session']]) {
  test(`the redirect of a POST to ${target} is followed as a browser would`, async (t) => {
    pretend(t, { location: new URL(URI) });
    const { fetch, requests } = scripted(new Response(null, { status: 303, headers: { 'Kz-Location': target } }), new Response('file'));
    const response = await fetch(URI, { method: 'POST', body: '{}', headers: { Accept: '*/*', Authorization: 'key', 'Content-Type': 'text/plain' } });
    assert.deepEqual([await response.text(), response.redirected, requests[1]], ['file', true, `GET ${target} ${headers}`]);
  });
}

test('a resumable response behind the redirect of a POST keeps its properties, and so does its clone', async (t) => {
  pretend(t, { location: new URL(URI) });
  const target = 'https://app.test/next';
  const redirect = new Response(null, { status: 303, headers: { 'Kz-Location': target } });
  const { fetch } = scripted(redirect, new Response('lines', { headers: { 'Kz-Session': 'ID SECRET 30000' } }));
  const response = await fetch(URI, { method: 'POST', body: '{}' });
  for (const r of [response.clone().clone(), response]) assert.deepEqual([await r.text(), r.redirected, r.url], ['lines', true, target]);
});
