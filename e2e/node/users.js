// node users.js LIBRARY URI... keeps one client of the kzfast.js at the path LIBRARY connected to each URI, until it is killed.
// Each sends a message every 250 ms, and their turns are spread over that time.
import { pathToFileURL } from 'node:url';
import WebSocket from 'ws';

const INTERVAL = 250;

const [library, ...uris] = process.argv.slice(2);
const { ReconnectingWebSocket } = await import(pathToFileURL(library).href);

/** @param {string} uri */
function keepSending(uri) {
  const socket = new ReconnectingWebSocket(uri, { WebSocket });
  socket.onclose = (e) => console.log(`${uri}: close ${e.code} ${e.reason}, willReconnect ${e.willReconnect}`);
  setInterval(() => socket.send('hello'), INTERVAL);
}

uris.forEach((uri, i) => setTimeout(keepSending, i * INTERVAL / uris.length, uri));
