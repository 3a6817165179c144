// A kzfast.js client and the echo backend behind its http.proxy: node bridged.js MODULE URI HOST PORT
// Both compress every message. It prints a line for each event, and one that begins with "wrong" for each fault.
import WebSocket, { WebSocketServer } from 'ws';

const [module, uri, host, port] = process.argv.slice(2);
const { ReconnectingWebSocket } = await import(module);
const perMessageDeflate = { threshold: 0 };
const isHeartbeat = (/** @type {unknown} */ data) => String(data).startsWith('\uf0ffH');

new WebSocketServer({ host, port: Number(port), perMessageDeflate }).on('connection', (ws) => {
  if (ws.extensions === '') console.log('wrong: no compression');
  ws.on('error', (e) => console.log(`wrong: ${e.message}`));
  ws.on('message', (data) => (isHeartbeat(data) ? console.log('wrong: the backend got a heartbeat') : ws.send(String(data))));
});

// A Socket sends a heartbeat before each message, as if the pause had been long.
class Socket extends WebSocket {
  #heartbeat = '';

  /** @param {string} url @param {string[]} protocols */
  constructor(url, protocols) {
    super(url, protocols, { perMessageDeflate });
    this.on('message', (data) => {
      if (!isHeartbeat(data)) return;
      if (this.#heartbeat) console.log('heartbeat');
      this.#heartbeat = String(data);
    });
  }

  /** @param {string} data */
  send(data) {
    if (this.#heartbeat) super.send(this.#heartbeat);
    super.send(data);
  }
}

// Only a greeting opens it. Each echo causes the next message, so a loss ends the output.
const socket = new ReconnectingWebSocket(uri, { WebSocket: Socket, directiveTimeout: 1e6, connectTimeout: 1e5, responseTimeout: 2000 });
let count = 0;
socket.send(`message ${count}`);
socket.onclose = (/** @type {CloseEvent} */ e) => console.log(`close ${e.reason}`);
socket.onmessage = (/** @type {MessageEvent} */ e) => {
  console.log(e.data === `message ${count}` ? 'echo' : `wrong: ${e.data} for ${count}`);
  setTimeout(() => socket.send(`message ${++count}`), 50);
};
