// Echoes WebSocket messages: node echo_server.mjs HOST PORT
import { WebSocketServer } from 'ws';

const [, , host, port] = process.argv;
new WebSocketServer({ host, port: Number(port) }).on('connection', (ws) => ws.on('message', (data, binary) => ws.send(data, { binary })));
