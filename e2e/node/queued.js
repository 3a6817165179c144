// node queued.js URI [CA_FILE] prints "open" once a client has got in with its first attempt. With a CA it uses the package
// 'ws', and otherwise Node's own WebSocket.
import { readFileSync } from 'node:fs';
import WebSocket from 'ws';
import { ReconnectingWebSocket } from '../../client/js/kzfast.js';

const [uri, ca] = process.argv.slice(2);

class Trusting extends WebSocket {
  /** @param {string} url @param {string[]} protocols @param {object} [options] */
  constructor(url, protocols, options) {
    super(url, protocols, { ...options, ca: readFileSync(ca) });
  }
}

/** @param {number} tries for a machine so busy that the gateway seems frozen */
function connect(tries) {
  const socket = new ReconnectingWebSocket(uri, { WebSocket: ca ? Trusting : undefined, retry: false });
  socket.onopen = () => console.log('open');
  socket.onclose = (e) => (tries > 1 ? connect(tries - 1) : console.log(e.reason));
}

connect(10);
