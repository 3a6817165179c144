// An MCP server that keeps its sessions in memory: node mcp_server.mjs HOST PORT
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js';

const [, , host, port] = process.argv;
const sessions = new Map();

async function newSession() {
  const server = new McpServer({ name: 'counter', version: '1' });
  let count = 0;
  server.registerTool('count', {}, () => ({ content: [{ type: 'text', text: `${host} ${++count}` }] }));
  const transport = new StreamableHTTPServerTransport({
    sessionIdGenerator: randomUUID,
    onsessioninitialized: (id) => sessions.set(id, transport),
  });
  await server.connect(transport);
  return transport;
}

createServer(async (request, response) => {
  const id = request.headers['mcp-session-id'];
  const transport = id === undefined ? await newSession() : sessions.get(id);
  if (transport) await transport.handleRequest(request, response);
  else response.writeHead(404).end('unknown session');
}).listen(port, host);
