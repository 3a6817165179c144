// The Library of e2e/harness/illness for kzfast.js: node attempts.js LIBRARY PLAN
import { existsSync } from 'node:fs';
import net from 'node:net';
import WebSocket from 'ws';

const library = await import(process.argv[2]);
const Client = library.ReconnectingWebSocket ?? library.Client; // the first release has only the latter
/** @type {{URI: string, Entrances: string[], Sources: string[], Firewall: {Address: string, File: string} | null}} */
const plan = JSON.parse(process.argv[3]);
const publicHost = new URL(plan.URI).host;

/** @type {import('node:net').LookupFunction} */
function lookup(_host, options, done) {
  const list = plan.Entrances.map((address) => ({ address, family: 4, order: Math.random() })).sort((a, b) => a.order - b.order);
  if (options.all) done(null, list);
  else done(null, list[0].address, 4);
}

/** @param {string} host */
const isBlocked = (host) => host === plan.Firewall?.Address && existsSync(plan.Firewall.File);

function refusedConnection() {
  const socket = new net.Socket();
  socket.connecting = true; // writes wait for the error
  setImmediate(() => socket.destroy(Object.assign(new Error('blocked by the firewall'), { code: 'ECONNREFUSED' })));
  return socket;
}

/** @param {number} i */
function connect(i) {
  /** @param {string} event */
  const report = (event) => console.log(`${i} ${Date.now()} ${event}`);
  class Socket extends WebSocket {
    /**
     * @param {string} url
     * @param {string[]} protocols
     * @param {import('ws').ClientOptions} [options]
     */
    constructor(url, protocols, options) {
      const { host } = new URL(url);
      if (host === publicHost) report('attempt');
      const createConnection = isBlocked(host) ? refusedConnection : undefined;
      super(url, protocols, { ...options, lookup, localAddress: plan.Sources[i], createConnection });
    }
  }
  const socket = new Client(plan.URI, { WebSocket: Socket });
  socket.onopen = () => socket.send('hello');
  socket.onmessage = ({ data }) => report(data);
}

for (const i of plan.Sources.keys()) connect(i);
