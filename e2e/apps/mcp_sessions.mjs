// Runs 20 MCP sessions whose requests go to the members in turn: node mcp_sessions.mjs URL...
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js';

const members = process.argv.slice(2);
const backends = new Set();
let turn = 0;
let working = 0;

for (let session = 0; session < 20; session++) {
  const transport = new StreamableHTTPClientTransport(new URL(members[0]), { fetch: (_, init) => fetch(members[turn++ % members.length], init) });
  const client = new Client({ name: 'test', version: '1' });
  await client.connect(transport);
  let count;
  for (let call = 0; call < 4; call++) {
    const { content } = await client.callTool({ name: 'count' });
    const [backend, n] = content[0].text.split(' ');
    backends.add(backend);
    count = n;
  }
  await transport.terminateSession();
  await client.close();
  if (count === '4') working++;
}
console.log(`${working} sessions on ${backends.size} backends`);
