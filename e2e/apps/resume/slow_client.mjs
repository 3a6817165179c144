// Prints the events of a socket for each URL, behind the name in its query: node slow_client.mjs URL...
import { connect } from 'node:net';
import WebSocket from 'ws';
import { ReconnectingWebSocket } from '../../../client/js/kzfast.js';

/** A LinkedSocket connects to the address that its query names as via. */
class LinkedSocket extends WebSocket {
  /** @param {string} url @param {string[]} protocols */
  constructor(url, protocols) {
    const [host, port] = (new URL(url).searchParams.get('via') ?? '').split(':');
    super(url, protocols, { createConnection: () => connect(Number(port), host) });
  }
}

/** An OpaqueSocket shows no more than that of a browser behind deep buffers. */
class OpaqueSocket extends LinkedSocket {
  /** @param {string} type @param {(...args: any[]) => void} listener */
  on(type, listener) { return type === 'upgrade' ? this : super.on(type, listener); }

  get bufferedAmount() { return 0; }
}

for (const url of process.argv.slice(2)) {
  const name = new URL(url).searchParams.get('name') ?? '';
  const socket = new ReconnectingWebSocket(url, { WebSocket: name.endsWith('browser') ? OpaqueSocket : LinkedSocket, connectTimeout: 30000 });
  socket.onopen = () => {
    console.log(name, 'open');
    if (name.startsWith('up')) socket.send(new Uint8Array(600000));
  };
  socket.onmessage = ({ data }) => console.log(name, data.length > 100 ? `got ${data.length}` : data);
  socket.onclose = ({ code }) => console.log(name, 'close', code);
}
