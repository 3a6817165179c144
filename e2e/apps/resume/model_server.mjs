// Streams a chat completion in OpenAI's format, with keep-alive comments, and serves a page: node model_server.mjs HOST PORT
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { numbers } from './numbers.mjs';

const [, , host, port] = process.argv;
const library = readFileSync(new URL('../../../client/js/kzfast.js', import.meta.url));
const cors = { 'Access-Control-Allow-Origin': '*' };

async function complete(response) {
  response.writeHead(200, { 'Content-Type': 'text/event-stream', ...cors });
  response.write(': keep-alive\n\n');
  for await (const n of numbers()) {
    if (response.destroyed) return console.log('cancelled');
    const chunk = { id: 'answer', object: 'chat.completion.chunk', created: 0, model: 'counter', choices: [{ index: 0, delta: { content: `${n}` } }] };
    response.write(`data: ${JSON.stringify(chunk)}\n\n${n % 3 === 0 ? ': keep-alive\n\n' : ''}`);
  }
  response.end('data: [DONE]\n\n');
}

createServer((request, response) => {
  if (request.method === 'OPTIONS') response.writeHead(204, { ...cors, 'Access-Control-Allow-Headers': 'content-type' }).end();
  else if (request.url === '/v1/chat/completions') request.resume().on('end', () => complete(response));
  else if (request.url === '/kzfast.js') response.writeHead(200, { 'Content-Type': 'text/javascript' }).end(library);
  else response.writeHead(200, { 'Content-Type': 'text/html' }).end('<!doctype html><title>chat</title>');
}).listen(port, host);
