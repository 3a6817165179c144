// A SockJS server at /echo that prefixes each message with its own address: node sockjs_server.mjs HOST PORT
import { createServer } from 'node:http';
import sockjs from 'sockjs';

const [, , host, port] = process.argv;
const http = createServer();
// The low limit ends each stream after a few messages, so that the client has to find its session again.
const echo = sockjs.createServer({ response_limit: 64, log: () => {} });

echo.on('connection', (connection) => {
  connection.on('data', (text) => connection.write(`${host}:${port} ${text}`));
});
echo.installHandlers(http, { prefix: '/echo' });
http.listen(Number(port), host, () => console.log('listening'));
