// Runs 20 Socket.IO sessions, each from an address of its own, whose requests go to the members in turn. A session
// polls first and then upgrades: node socketio_sessions.mjs URL...
import { Agent } from 'node:http';
import { io } from 'socket.io-client';

const members = process.argv.slice(2).map((url) => new URL(url));
const once = (from, name) => new Promise((yes) => from.once(name, yes));
let turn = 0;
let working = 0;

/** Sends each request to the next member, which serves only its own Host. */
class RotatingAgent extends Agent {
  /**
   * @param {import('node:http').ClientRequest} request
   * @param {import('node:http').RequestOptions} options
   */
  addRequest(request, options) {
    const { host, hostname, port } = members[turn++ % members.length];
    request.setHeader('Host', host);
    super.addRequest(request, { ...options, host: hostname, hostname, port });
  }
}

for (let session = 0; session < 20; session++) {
  const agent = new RotatingAgent({ localAddress: `127.0.0.${10 + session}` });
  const options = { agent, auth: { token: 'right' }, forceNew: true, reconnection: false, withCredentials: true };
  const socket = io(members[0].href, options);
  socket.on('connect_error', (e) => { throw new Error(`session ${session}: ${e.message} ${e.description ?? ''}`); });
  await once(socket, 'connect');
  const { engine } = socket.io;
  if (engine.transport.name === 'polling') await once(engine, 'upgrade');
  await socket.emitWithAck('seen');
  socket.disconnect();
  working++;
}
console.log(`${working} sessions`);
