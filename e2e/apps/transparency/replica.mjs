// An MCP server and a Socket.IO server that keep their sessions in memory.
import { createServer } from 'node:http';
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js';
import { Server } from 'socket.io';

async function newSession(sessions, id) {
  const server = new McpServer({ name: 'tools', version: '1' });
  server.registerTool('work', {}, async ({ _meta: { progressToken }, sendNotification }) => {
    for (const progress of [1, 2, 3]) await sendNotification({ method: 'notifications/progress', params: { progressToken, progress } });
    return { content: [{ type: 'text', text: 'done' }] };
  });
  server.registerTool('announce', {}, () => {
    server.sendToolListChanged();
    return { content: [] };
  });
  const transport = new StreamableHTTPServerTransport({ sessionIdGenerator: () => id });
  sessions.set(id, transport);
  await server.connect(transport);
  return transport;
}

export function createReplica() {
  const sessions = new Map();
  const server = createServer(async (request, response) => {
    const id = request.headers['mcp-session-id'];
    // Each run has its own port, so the host is a unique ID that transcripts can compare.
    const transport = id === undefined ? await newSession(sessions, request.headers.host) : sessions.get(id);
    if (transport) await transport.handleRequest(request, response);
    else response.writeHead(404).end('unknown session');
  });
  new Server(server, { path: '/api/socket.io' }).on('connection', (socket) => {
    const received = [socket.handshake.auth];
    socket.on('say', (message, acknowledge) => {
      received.push(message);
      socket.emit('said', message);
      acknowledge(received);
    });
  });
  return server;
}
