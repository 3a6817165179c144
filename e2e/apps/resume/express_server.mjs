// Streams NDJSON through Express's compression, and serves a page: node express_server.mjs HOST PORT
import { readFileSync } from 'node:fs';
import compression from 'compression';
import express from 'express';
import { numbers } from './numbers.mjs';

const [, , host, port] = process.argv;
const library = readFileSync(new URL('../../../client/js/kzfast.js', import.meta.url));
const app = express().use(compression({ filter: () => true }));

app.post('/v1/chat/completions', async (_, response) => {
  response.set({ 'Content-Type': 'application/x-ndjson', 'Access-Control-Allow-Origin': '*' }).flushHeaders();
  if (!response.get('Content-Encoding')) console.log('not compressed');
  for await (const n of numbers()) {
    response.write(`${JSON.stringify({ choices: [{ delta: { content: `${n}` } }], padding: '.'.repeat(200) })}\n`);
    response.flush();
  }
  response.end('[DONE]\n');
});
app.get('/kzfast.js', (_, response) => response.type('js').send(library));
app.get('/', (_, response) => response.send('<!doctype html><title>chat</title>'));
app.listen(Number(port), host);
