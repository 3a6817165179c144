// kzfast.js sends messages and closes with 1000: node sendandclose.js URI COUNT
// It prints "closing", and then the result of the close.
import WebSocket from 'ws';
import { ReconnectingWebSocket } from '../../client/js/kzfast.js';

const [uri, count] = process.argv.slice(2);
const socket = new ReconnectingWebSocket(uri, { WebSocket });
socket.onopen = () => {
  for (let i = 0; i < Number(count); i++) socket.send(`message ${i}`);
  socket.close(1000);
  console.log('closing');
};
socket.onclose = (e) => console.log(`closed with ${e.code}, wasClean ${e.wasClean}`);
