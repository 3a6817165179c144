// Prints the lines of express_server.mjs by the fetch of kzfast.js: node ndjson.mjs ADDRESS
import { fetch } from '../../../client/js/kzfast.js';

const response = await fetch(`http://${process.argv[2]}/v1/chat/completions`, { method: 'POST' });
let rest = '';
for await (const bytes of response.body) {
  const lines = (rest + Buffer.from(bytes)).split('\n');
  rest = lines.pop();
  for (const line of lines) console.log(line === '[DONE]' ? 'done' : JSON.parse(line).choices[0].delta.content);
}
