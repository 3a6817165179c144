// WebSockets and streams of kzfast.js that check their numbers: node tiers.js ADDRESS COUNT runs COUNT of each. It prints
// a dot whenever all of them have had another number, and exits when the backend has said "done" to all, or at a fault.
import WebSocket from 'ws';
import { fetch, ReconnectingWebSocket } from '../../client/js/kzfast.js';

const [address, count] = process.argv.slice(2);
const behind = new Set();
const clients = [];

function fail(text) {
  console.log(`\nfault: ${text}`);
  process.exit(1);
}

// The result checks each message of one client, and reports whether it was the last.
function checker() {
  const client = { received: 0 };
  clients.push(client);
  behind.add(client);
  return (text) => {
    if (text === 'done') return true;
    if (text !== String(++client.received)) fail(`out of sequence: got ${text}, want ${client.received}`);
    if (behind.delete(client) && behind.size === 0) {
      process.stdout.write('.');
      clients.forEach((each) => behind.add(each));
    }
    return false;
  };
}

function talk() {
  const isLast = checker();
  const socket = new ReconnectingWebSocket(`ws://${address}/socket`, { WebSocket });
  let sent = 0;
  socket.onopen = () => setInterval(() => socket.send(String(++sent)), 20);
  socket.onclose = ({ code }) => fail(`closed with ${code}`);
  return new Promise((resolve) => {
    socket.onmessage = ({ data }) => isLast(data) && resolve();
  });
}

async function read() {
  const isLast = checker();
  const response = await fetch(`http://${address}/stream`, { method: 'POST', body: '{}' });
  let rest = '';
  let done = false;
  for await (const text of response.body.pipeThrough(new TextDecoderStream())) {
    const events = (rest + text).split('\n\n');
    rest = events.pop();
    for (const event of events) done = isLast(event.replace('data: ', ''));
  }
  if (!done) fail('a stream has ended early');
}

await Promise.all(Array.from({ length: Number(count) }, () => [talk(), read()]).flat());
process.exit(0);
