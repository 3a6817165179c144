// Prints the progress and the result of one tool call: node mcp.mjs ADDRESS
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js';

const client = new Client({ name: 'test', version: '1' });
await client.connect(new StreamableHTTPClientTransport(new URL(`http://${process.argv[2]}/mcp`)));
const { content } = await client.callTool({ name: 'count' }, undefined, { onprogress: ({ progress }) => console.log(progress), resetTimeoutOnProgress: true });
console.log(content[0].text);
await client.close();
