// Prints the events of sockets that end at once: node endings.mjs ADDRESS
import { once } from 'node:events';
import WebSocket from 'ws';
import { ReconnectingWebSocket } from '../../../client/js/kzfast.js';

async function run(act) {
  const socket = new ReconnectingWebSocket(`ws://${process.argv[2]}/`, { WebSocket, retry: false, heartbeat: 0, connectTimeout: 30000 });
  socket.onopen = () => act(socket);
  socket.onmessage = (e) => console.log(e.data);
  socket.oninterrupted = () => console.log('interrupted');
  console.log((await once(socket, 'close'))[0].code);
}

await run((socket) => {
  socket.send('last');
  socket.close(4000);
});
await run((socket) => socket.send(new Uint8Array(34e6)));
console.log('done');
