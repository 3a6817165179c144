// A chat with a page, an API, a login cookie and a room at every path: node chat.mjs HOST PORT
import { createServer } from 'node:http';
import { WebSocketServer } from 'ws';

const [host, port] = process.argv.slice(2);

const describe = (request) => JSON.stringify({
  url: request.url,
  host: request.headers.host,
  cookie: request.headers.cookie,
  origin: request.headers.origin,
  forwarded: request.headers['x-forwarded-for'] !== undefined,
});

const server = createServer((request, response) => {
  if (request.url === '/') {
    response.writeHead(200, { 'Content-Type': 'text/html', 'Set-Cookie': 'user=ann' }).end('<title>chat</title>');
  } else {
    response.end(describe(request));
  }
});

const rooms = new WebSocketServer({ server });
rooms.on('connection', (ws, request) => {
  ws.room = request.url.split('?')[0];
  ws.send(describe(request));
  ws.on('message', (data, binary) => {
    for (const other of rooms.clients) {
      if (other.room === ws.room) other.send(data, { binary });
    }
  });
});

server.listen(Number(port), host);
