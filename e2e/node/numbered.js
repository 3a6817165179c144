// Clients of kzfast.js that send numbered messages, for harness/availability: node numbered.js OPTIONS.
// Their events go to a local port as JSON, and the process ends with that connection.
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { createSecureContext } from 'node:tls';
import WebSocket from 'ws';
import { ReconnectingWebSocket } from '../../client/js/kzfast.js';

const { url, ids, names, roots, pace, beat, ramp, port } = JSON.parse(process.argv[2]);
const secureContext = createSecureContext({ ca: readFileSync(roots) });
const events = connect({ host: '127.0.0.1', port, noDelay: true }).on('close', () => process.exit()).resume();

function lookup(host, _options, done) {
  const addresses = names[host].map((address) => ({ address, family: 4, rank: Math.random() }));
  setImmediate(done, null, addresses.sort((a, b) => a.rank - b.rank));
}

class Socket extends WebSocket {
  constructor(address, protocols, options) {
    super(address, protocols, { ...options, secureContext, lookup, autoSelectFamily: true, autoSelectFamilyAttemptTimeout: 1000 });
  }
}

// The clients take turns on the beats of the wall clock.
const senders = Array.from({ length: pace / beat }, () => []);
(function tick(n) {
  for (const send of senders[n % senders.length]) send();
  setTimeout(tick, (n + 1) * beat - Date.now(), n + 1);
})(Math.floor(Date.now() / beat));

function run(id) {
  const report = ({ type }, fields) => events.write(JSON.stringify({ id, type, ...fields }));
  const began = Date.now();
  const socket = new ReconnectingWebSocket(url, { WebSocket: Socket });
  socket.onopen = (e) => report(e, { millis: Date.now() - began });
  socket.onmessage = (e) => report(e, { text: String(e.data) });
  socket.onclose = (e) => report(e, { code: e.code, moved: e.moved, text: e.reason });
  let sent = 0;
  senders[id % senders.length].push(() => socket.send(`${id}-${sent++}`));
}

for (const id of ids) setTimeout(run, Math.random() * ramp, id);
