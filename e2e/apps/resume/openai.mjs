// Prints a completion by OpenAI's SDK with the fetch of kzfast.js, and aborts it on SIGUSR2: node openai.mjs ADDRESS
import OpenAI from 'openai';
import { fetch } from '../../../client/js/kzfast.js';

const openai = new OpenAI({ baseURL: `http://${process.argv[2]}/v1`, apiKey: 'none', fetch });
const stream = await openai.chat.completions.create({ model: 'counter', messages: [{ role: 'user', content: 'Count.' }], stream: true });
process.on('SIGUSR2', () => stream.controller.abort());
for await (const chunk of stream) console.log(chunk.choices[0].delta.content);
console.log('done');
