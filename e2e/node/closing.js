// Package ws echoes messages, and closes at the message "close": node closing.js URI
// It prints "closed" when the connection has ended.
import WebSocket from 'ws';

const socket = new WebSocket(process.argv[2]);
socket.on('message', (data) => (String(data) === 'close' ? socket.close(1000) : socket.send(String(data))));
socket.on('close', () => console.log('closed'));
