// Edits documents with one y-websocket client for each gateway, and prints in how many of them all clients see
// all edits: node yjs.mjs ROOMS URL...
import WebSocket from 'ws';
import { WebsocketProvider } from 'y-websocket';
import { Doc } from 'yjs';

const [, , rooms, ...gateways] = process.argv;
process.setMaxListeners(0); // each provider listens for the exit

async function edit(room) {
  await Promise.all(gateways.map((url) => new Promise((shared) => {
    const doc = new Doc();
    const editors = doc.getMap('editors');
    editors.observe(() => editors.size === gateways.length && shared());
    // Without disableBc, the clients of one process would exchange their edits directly.
    new WebsocketProvider(url, room, doc, { WebSocketPolyfill: WebSocket, disableBc: true, params: { client: String(doc.clientID) } });
    editors.set(url, true);
  })));
}

const edited = await Promise.all(Array.from({ length: Number(rooms) }, (_, i) => edit(`team ${i}/plan`)));
console.log(edited.length, 'documents are shared');
process.exit();
