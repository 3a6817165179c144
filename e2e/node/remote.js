// The LibraryProgram of e2e/harness/webapp for kzfast.js: node remote.js LIBRARY TEST_ADDRESS IP
import dns from 'node:dns';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import WebSocket from 'ws';

const [library, address, ip] = process.argv.slice(2);
const { ReconnectingWebSocket, createFetch } = await import(library);

const { lookup } = dns;
dns.lookup = (_host, ...rest) => lookup(ip, ...rest);

// A busy machine would exceed the timeouts of the library, so those of a second or more last minutes.
const patience = 300000;
const clock = { setTimeout: (fn, ms) => setTimeout(fn, ms < 1000 ? ms : patience) };

const [host, port] = address.split(':');
const test = connect({ host, port, noDelay: true });
const report = (...words) => test.write(`${words.join(' ')}\n`);

let headers = {};
let socket;
const closers = [];

// Each handshake and request gets the headers of the moment, as it would get a browser's cookies.
class Socket extends WebSocket {
  constructor(url, protocols, options) {
    super(url, protocols, { ...options, headers: { ...options?.headers, ...headers } });
  }
}

function send(url, init) {
  return fetch(url, { ...init, headers: { ...Object.fromEntries(new Headers(init.headers)), ...headers } });
}

async function read(url, signal) {
  const response = await createFetch({ fetch: send, silence: patience, connectTimeout: patience })(url, { method: 'POST', signal });
  report('open', response.status, response.headers.get('Content-Type'));
  let rest = '';
  for await (const text of response.body.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split('\n');
    rest = lines.pop();
    for (const line of lines.filter(Boolean)) report('message', line);
  }
}

const commands = {
  header(...pairs) {
    headers = {};
    for (let i = 0; i < pairs.length; i += 2) headers[pairs[i]] = pairs[i + 1];
  },
  socket(url) {
    socket = new ReconnectingWebSocket(url, { WebSocket: Socket, clock, baseDelay: 1, lossDelay: 1 });
    socket.onopen = () => report('open');
    socket.onmessage = ({ data }) => report('message', data);
    socket.onclose = ({ code, willReconnect }) => report(willReconnect ? 'closed' : 'ended', code);
    closers.push(socket.close.bind(socket, 4000, 'bye'));
  },
  send: (text) => socket.send(text),
  burst(prefix, count) {
    report('accepted', Array.from({ length: Number(count) }, (_, i) => socket.send(prefix + i)).filter(Boolean).length);
  },
  fetch(url) {
    const controller = new AbortController();
    closers.push(() => controller.abort());
    read(url, controller.signal).then(() => report('ended complete'), (error) => report('ended', error.name));
  },
  close: () => closers.pop()(),
};

for await (const line of createInterface({ input: test })) {
  const [verb, ...args] = JSON.parse(line);
  commands[verb](...args);
  report('ok');
}
process.exit();
