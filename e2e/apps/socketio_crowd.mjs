// Socket.IO clients of e2e/restarts, each at an address of its own: node socketio_crowd.mjs MODE URL FROM...
// In the mode "poll" they keep polling, and reconnect. In the mode "upgrade" they make one attempt to reach a WebSocket.
// The first line of the input has the address of the public host. Each line of the output is an event.
import { once } from 'node:events';
import { Agent } from 'node:http';
import { createInterface } from 'node:readline';
import { io } from 'socket.io-client';

const [mode, url, ...sources] = process.argv.slice(2);
const input = createInterface({ input: process.stdin }).on('close', () => process.exit());
const [address] = await once(input, 'line');

/** @typedef {(kind: string, detail?: string) => void} Note */

/**
 * @param {object} options
 * @param {Note} note
 */
function poll(options, note) {
  const socket = io(url, { ...options, transports: ['polling'] });
  socket.on('connect_error', (error) => note('failed', error.message));
  socket.on('disconnect', (reason) => {
    note('disconnected', reason);
    note('lost-session');
  });
  setInterval(() => socket.connected && socket.emit('where', (backend) => note('served', backend)), 500);
}

/**
 * @param {object} options
 * @param {Note} note
 */
async function upgrade(options, note) {
  const socket = io(url, { ...options, reconnection: false });
  const { engine } = socket.io;
  note('arrived');
  try {
    await new Promise((resolve, reject) => {
      engine.on('upgrade', resolve).on('upgradeError', reject).on('close', reject);
    });
    note('served', await socket.timeout(10_000).emitWithAck('where'));
  } catch (error) {
    note('failed', String(error));
  }
}

sources.forEach((localAddress, i) => {
  const agent = new Agent({ localAddress, host: address });
  /** @type {Note} */
  const note = (kind, detail) => console.log(JSON.stringify({ client: `socketio-${i}`, kind, detail }));
  ({ poll, upgrade })[mode]({ agent, forceNew: true, withCredentials: true }, note);
});
