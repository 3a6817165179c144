// Socket.IO servers with their default options, which set no cookie: node socketio_replicas.mjs PORT
// The input lines "start HOST" and "stop HOST" control one server each, and are echoed once they are done.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createInterface } from 'node:readline';
import { Server } from 'socket.io';

/** @type {Map<string, {http: import('node:http').Server, io: Server}>} */
const running = new Map();

for await (const line of createInterface({ input: process.stdin })) {
  const [verb, host] = line.split(' ');
  if (verb === 'start') {
    const http = createServer((_request, response) => response.end('ok'));
    const io = new Server(http);
    io.on('connection', (socket) => socket.on('where', (answer) => answer(host)));
    running.set(host, { http, io });
    await once(http.listen(Number(process.argv[2]), host), 'listening');
  } else {
    const { http, io } = running.get(host);
    http.close();
    http.closeAllConnections();
    await io.close();
  }
  console.log(line);
}
process.exit();
