// A wave of kzfast.js clients for the storm drill: node wave.js JSON. storm/wave_test.go describes the input and the output.
import WebSocket from 'ws';
import { ReconnectingWebSocket } from '../../client/js/kzfast.js';

/** @type {{Clients: number, Members: string[]}} */
const { Clients: clients, Members: members } = JSON.parse(process.argv[2]);
const arrivalMilliseconds = 500;
const began = performance.now();

/** @param {number} i */
function connect(i) {
  const name = `client-${i}`;
  class Named extends WebSocket {
    /**
     * @param {string} url
     * @param {string[]} protocols
     * @param {import('ws').ClientOptions} [options]
     */
    constructor(url, protocols, options) {
      super(url, protocols, { ...options, headers: { ...options?.headers, 'X-Login': name } });
    }
  }
  const socket = new ReconnectingWebSocket(`ws://${members[i % members.length]}/`, { WebSocket: Named });
  socket.onopen = () => socket.send('who');
  socket.onmessage = () => console.log(`in ${name} ${Math.round(performance.now() - began)}`);
  socket.onclose = ({ code }) => console.log(`failed ${name} close ${code}`);
}

console.log('started');
for (let i = 0; i < clients; i++) setTimeout(connect, Math.random() * arrivalMilliseconds, i);
