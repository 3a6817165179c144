// An MCP server without an event store, whose tool reports progress for a long time: node mcp_server.mjs HOST PORT
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js';
import { numbers } from './numbers.mjs';

const [, , host, port] = process.argv;
const server = new McpServer({ name: 'counter', version: '1' });
server.registerTool('count', {}, async ({ _meta: { progressToken }, sendNotification }) => {
  for await (const progress of numbers()) await sendNotification({ method: 'notifications/progress', params: { progressToken, progress } });
  return { content: [{ type: 'text', text: 'done' }] };
});
const transport = new StreamableHTTPServerTransport({ sessionIdGenerator: randomUUID });
transport.onerror = (e) => console.log('error:', e.message);
await server.connect(transport);
createServer((request, response) => transport.handleRequest(request, response)).listen(port, host);
