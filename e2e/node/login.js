// A backend of the storm drill, on package ws: node login.js IP PORT QUEUE serial|parallel MILLISECONDS [PEM]
// A handshake with an X-Login header takes that long, and is logged. Every reply is the server's IP, and a
// plain request gets a session cookie. python/login.py is the same server in Python.
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { WebSocketServer } from 'ws';

const [ip, port, queue, mode, milliseconds, pemFile] = process.argv.slice(2);
const loginTime = Number(milliseconds);
const neverSignaled = new Int32Array(new SharedArrayBuffer(4));
const pem = pemFile && fs.readFileSync(pemFile);
const server = pem ? https.createServer({ key: pem, cert: pem }) : http.createServer();

/**
 * @param {{req: http.IncomingMessage}} handshake
 * @param {(accepted: boolean) => void} done
 */
function login({ req }, done) {
  const client = req.headers['x-login'];
  if (!client) return done(true);
  fs.writeSync(1, `login ${client}\n`);
  if (mode === 'parallel') return void setTimeout(done, loginTime, true);
  Atomics.wait(neverSignaled, 0, 0, loginTime);
  done(true);
}

new WebSocketServer({ server, verifyClient: login }).on('connection', (socket) => {
  socket.on('message', () => socket.send(ip));
  socket.on('error', () => socket.terminate());
});
server.on('request', (request, response) => {
  if (!request.headers.cookie) response.setHeader('Set-Cookie', `session=${request.socket.remotePort}`);
  response.end(ip);
});
server.listen({ host: ip, port: Number(port), backlog: Number(queue) }, () => fs.writeSync(1, 'listening\n'));
