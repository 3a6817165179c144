// One end of a congested WebSocket, with package ws at its defaults:
//   node congested.js client URI PLAN
//   node congested.js backend HOST PLAN
// PLAN is a peerPlan of congestion/peer_test.go as JSON. SIGUSR2 starts the sending. Each line of output is an event and its
// value as JSON. The process ends with its first connection.
import { createHash, randomBytes } from 'node:crypto';
import WebSocket, { WebSocketServer } from 'ws';

const [role, address, planText] = process.argv.slice(2);
const plan = JSON.parse(planText);

const report = (event, value = true) => console.log(event, JSON.stringify(value));
const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

class Traffic {
  messages = 0;
  bytes = 0;
  #hash = createHash('sha256');

  add(data) {
    this.messages++;
    this.bytes += data.length;
    this.#hash.update(data);
  }

  toJSON() {
    return { messages: this.messages, bytes: this.bytes, digest: this.#hash.copy().digest('hex') };
  }
}

function send(ws) {
  const sent = new Traffic();
  for (let i = 0; i < plan.messages; i++) {
    const data = randomBytes(plan.messageBytes);
    sent.add(data);
    ws.send(data);
  }
  if (plan.closeAfterSending) ws.close(plan.closeAfterSending);
  report('sent', sent);
}

function limitReadRate(ws, socket) {
  socket.on('data', (chunk) => {
    ws.pause();
    setTimeout(() => ws.resume(), (1000 * chunk.length) / plan.bytesPerSecond);
  });
}

// Calls back once, when the socket has read so many bytes, even inside a frame.
function afterReading(socket, bytes, callback) {
  let left = bytes;
  socket.on('data', (chunk) => {
    if (left > 0 && (left -= chunk.length) <= 0) callback();
  });
}

function run(ws, socket) {
  const received = new Traffic();
  let awaitsPong = plan.pingAfterBytes > 0;
  const closeIfDone = () => {
    if (received.bytes === plan.closeAfterBytes && !awaitsPong) ws.close(1000);
  };
  if (plan.bytesPerSecond) limitReadRate(ws, socket);
  afterReading(socket, 1, () => report('receiving'));
  afterReading(socket, plan.pingAfterBytes, () => ws.ping('congested'));
  if (plan.closeInFrame) afterReading(socket, 100_000, () => ws.close(plan.closeInFrame));
  ws.on('message', (data) => {
    received.add(data);
    if (plan.workMillis) {
      block(plan.workMillis);
      ws.send('done');
    }
    closeIfDone();
  });
  ws.on('pong', (data) => {
    if (String(data) !== 'congested') return;
    awaitsPong = false;
    report('pong');
    closeIfDone();
  });
  ws.on('close', (code) => {
    report('closed', { code, received });
    process.exit(0);
  });
  process.once('SIGUSR2', () => send(ws));
  report('open');
}

if (role === 'client') {
  const ws = new WebSocket(address);
  ws.on('upgrade', ({ socket }) => ws.on('open', () => run(ws, socket)));
  ws.on('error', (e) => report('error', e.message));
} else {
  const server = new WebSocketServer({ host: address, port: 0 }, () => report('listening', `${address}:${server.address().port}`));
  server.once('connection', (ws, { socket }) => {
    ws.on('error', (e) => report('error', e.message));
    run(ws, socket);
  });
}
