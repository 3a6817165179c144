// A backend for slow links, which prints the path of each connection as it opens and closes: node slow_server.mjs HOST PORT
import { WebSocketServer } from 'ws';

const [, , host, port] = process.argv;
const json = JSON.stringify('x'.repeat(1200000 - 2));

new WebSocketServer({ host, port: Number(port) }).on('connection', (ws, req) => {
  const name = new URL(req.url ?? '', 'ws://backend').searchParams.get('name') ?? '';
  const pings = setInterval(() => name.startsWith('vanish') && ws.ping(), 1000);
  console.log('open', name);
  if (name.startsWith('down')) ws.send(json);
  ws.on('message', (/** @type {Buffer} */ data) => ws.send(`got ${data.length}`));
  ws.on('error', () => {});
  ws.on('close', () => {
    clearInterval(pings);
    console.log('close', name);
  });
});
