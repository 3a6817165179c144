// Runs the replicas of an application, and sticky clients of three kinds that reach them through a gateway:
// node replicas.mjs CONTROL_PORT REPLICA_PORT. The test gives orders as requests for /ORDER/ARGUMENT.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';
import { WebSocket, WebSocketServer } from 'ws';
import { ReconnectingWebSocket } from '../../client/js/kzfast.js';

const [, , controlPort, replicaPort] = process.argv;
const clientsOfAKind = 12;
const maxRounds = 3000;
/** @type {Map<string, {id: string, stop: () => void}>} */
const replicas = new Map();
/** The replicas whose deploy has begun. Only their sessions may move. */
const touched = new Set();
/** @type {string[]} */
const faults = [];
/** @type {Session[]} */
const sessions = [];
/** Tells a replica that was too slow for a deadline from a fault of the gateway. */
const stalls = monitorEventLoopDelay();
stalls.enable();

/** Follows one client from replica to replica. */
class Session {
  replica = '';
  responses = 0;

  /** @param {string} kind */
  constructor(kind) {
    this.kind = kind;
    sessions.push(this);
  }

  /** @param {string} replica */
  servedBy(replica) {
    if (replica !== this.replica) this.interrupted(`moved to ${replica}`);
    this.replica = replica;
    this.responses++;
  }

  /** @param {string} how */
  interrupted(how) {
    if (this.replica && !touched.has(this.replica)) faults.push(`${this.kind} on ${this.replica}: ${how}`);
  }

  /** @param {() => unknown} step */
  async repeat(step) {
    for (let round = 0; round < maxRounds; round++) {
      const began = Date.now();
      try {
        await step();
      } catch (error) {
        faults.push(`${this.kind} on ${this.replica}, after ${Date.now() - began} ms: ${inspect(error)}`);
      }
      await sleep(250);
    }
  }
}

/** @param {string} address */
async function start(address) {
  const id = `${address}/${randomUUID()}`;
  const http = createServer((request, response) => {
    if (!request.headers.cookie) response.setHeader('Set-Cookie', `io=${randomUUID()}; Path=/`);
    request.resume().on('end', () => response.end(id));
  });
  new Server(http, { cookie: true, destroyUpgrade: false }).on('connection', (socket) => socket.on('who', (reply) => reply(id)));
  const sockets = new WebSocketServer({ noServer: true });
  http.on('upgrade', (request, socket, head) => {
    if (request.url?.startsWith('/live')) sockets.handleUpgrade(request, socket, head, (ws) => ws.on('message', () => ws.send(id)));
  });
  const connections = new Set();
  http.on('connection', (c) => connections.add(c));
  await once(http.listen(Number(replicaPort), address), 'listening');
  replicas.set(address, { id, stop: () => { http.close(); connections.forEach((c) => c.destroy()); } });
}

/** Posts, which a gateway cannot repeat. @param {string} gateway */
function browse(gateway) {
  const session = new Session('HTTP');
  const jar = new Map();
  session.repeat(async () => {
    const response = await fetch(`http://${gateway}/page`, { method: 'POST', body: 'form', headers: { cookie: [...jar.values()].join('; ') } });
    for (const line of response.headers.getSetCookie()) jar.set(line.split('=')[0], line.split(';')[0]);
    if (!response.ok) throw new Error(`status ${response.status}`);
    session.servedBy(await response.text());
  });
}

/** @param {string} gateway @param {boolean} upgrade */
function chat(gateway, upgrade) {
  const session = new Session(upgrade ? 'Socket.IO' : 'Socket.IO polling');
  const socket = io(`http://${gateway}`, { upgrade, withCredentials: true, forceNew: true, reconnectionDelay: 50 });
  socket.on('disconnect', (reason) => session.interrupted(reason));
  socket.on('connect_error', (error) => session.interrupted(error.message));
  session.repeat(() => socket.connected && socket.emit('who', session.servedBy.bind(session)));
}

/** @param {string} gateway */
function subscribe(gateway) {
  const session = new Session('kzfast.js');
  const socket = new ReconnectingWebSocket(`ws://${gateway}/live`, [], { WebSocket });
  socket.onmessage = (event) => session.servedBy(event.data);
  socket.onclose = (event) => session.interrupted(`closed with ${event.code}`);
  session.repeat(() => socket.readyState === WebSocket.OPEN && socket.send('who'));
}

/** Waits until every client has had a further response from a replica that is in service, and reports on them. */
async function settle() {
  const before = sessions.map((s) => s.responses);
  const waiting = () => sessions.filter((s, i) => s.responses === before[i] || touched.has(s.replica));
  for (let i = 0; i < 1500 && waiting().length > 0; i++) await sleep(20);
  faults.push(...waiting().map((s) => `${s.kind} on ${s.replica}: not served`));
  if (faults.length > 0) faults.push(`the replicas have stalled for up to ${Math.round(stalls.max / 1e6)} ms`);
  return faults.join('\n');
}

/** @type {Record<string, (argument: string) => unknown>} */
const orders = {
  start,
  settle,
  touch: (address) => { touched.add(replicas.get(address)?.id); },
  stop: (address) => replicas.get(address)?.stop(),
  used: () => new Set(sessions.map((s) => s.replica)).size,
  clients: (gateway) => {
    for (let i = 0; i < clientsOfAKind; i++) {
      browse(gateway);
      chat(gateway, i % 2 === 0);
      subscribe(gateway);
    }
  },
};

createServer(async (request, response) => {
  const [, order, argument] = String(request.url).split('/');
  response.end(String(await orders[order](argument) ?? ''));
}).listen(Number(controlPort), '127.0.0.1', () => console.log('listening'));
