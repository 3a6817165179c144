// An MCP server without an event store, and its client, whose connections are cut: node mcp_cuts.mjs HOST PORT GATEWAY
// It prints "done" if no call fails, notifications go on, and the server gets no GET that it would not get directly.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js';
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js';

const [, , host, port, gateway] = process.argv;

/** @param {() => unknown} holds */
async function until(holds) {
  while (!holds()) await setTimeout(5);
}

const seen = { calls: 0, gets: 0, openGets: 0, notifications: 0, ids: 0, refusals: 0, mayFinish: false };
const server = new McpServer({ name: 'quiet', version: '1' });
server.registerTool('wait', {}, async () => {
  seen.calls++;
  await until(() => seen.mayFinish);
  return { content: [{ type: 'text', text: 'result' }] };
});
const backend = new StreamableHTTPServerTransport({ sessionIdGenerator: randomUUID });
await server.connect(backend);
await once(createServer((request, response) => {
  if (request.method === 'GET') {
    seen.gets++;
    seen.openGets++;
    response.on('close', () => seen.openGets--);
  }
  backend.handleRequest(request, response);
}).listen(Number(port), host), 'listening');

/** @type {AbortController[]} one for each event stream that the client has opened */
const streams = [];
/** @type {typeof fetch} */
async function cuttableFetch(url, init) {
  const isGet = init?.method === 'GET';
  const isReturn = new Headers(init?.headers).has('Last-Event-ID');
  if (isGet && !isReturn) await until(() => seen.openGets === 0); // otherwise the server responds with 409
  const cut = new AbortController();
  const response = await fetch(url, { ...init, signal: cut.signal });
  if (response.status === 405) seen.refusals++;
  if (response.status !== 200 || !response.body) return response;
  const [body, copy] = response.body.tee();
  if (isReturn) await copy.getReader().read(); // so that no cut overtakes the priming event
  streams.push(cut);
  return new Response(body, response);
}

// Cuts the latest stream, and waits for its successor.
async function cutLatest() {
  const count = streams.length;
  await setTimeout(300); // an earlier FIN counts as a half-close, which would only make the test slow
  streams[count - 1].abort();
  await until(() => streams.length > count);
}

async function notify() {
  const before = seen.notifications;
  server.sendToolListChanged();
  await until(() => seen.notifications > before);
}

const client = new Client({ name: 'test', version: '1' });
client.fallbackNotificationHandler = async () => { seen.notifications++; };
client.onerror = (e) => assert.match(e.message, /SSE stream disconnected/);
await client.connect(new StreamableHTTPClientTransport(new URL(`http://${gateway}/mcp`), {
  fetch: cuttableFetch,
  reconnectionOptions: { initialReconnectionDelay: 10, maxReconnectionDelay: 10, reconnectionDelayGrowFactor: 1, maxRetries: 2 },
}));
await until(() => streams.length === 2); // of initialize, and the GET

console.log('a notification, and two cuts');
await notify();
await cutLatest();
await cutLatest();
await notify();
const { gets } = seen;

console.log('a call without progress, and two cuts');
const call = client.callTool({ name: 'wait' }, undefined, { onresumptiontoken: () => seen.ids++ });
await until(() => seen.ids);
await cutLatest();
await cutLatest();
seen.mayFinish = true;
assert.deepEqual((await call).content, [{ type: 'text', text: 'result' }]);

console.log('a JSON-RPC error');
await assert.rejects(client.listPrompts(), /Method not found/);
await until(() => seen.refusals);
await notify();
assert.deepEqual([seen.calls, seen.gets], [1, gets]);
console.log('done');
process.exit(0);
