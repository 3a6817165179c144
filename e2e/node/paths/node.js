// Runs the job in the body of each request, and responds with its outcome: node node.js LIBRARY PORT
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import WebSocket from 'ws';
import { run } from './client.js';

const [path, port] = process.argv.slice(2);
const library = await import(path);

// By default, ws waits for the thread pool after every 16 KiB of a message, which takes seconds on a busy machine.
const perMessageDeflate = { zlibInflateOptions: { chunkSize: 1 << 21 } };

// Each job has a cookie jar, as it would in a browser.
function newRuntime() {
  const jar = new Map();
  const setCookie = (line) => jar.set(line.split('=')[0], line.split(';')[0]);
  const cookieHeader = () => (jar.size > 0 ? { cookie: [...jar.values()].join('; ') } : {});
  return {
    library,
    setCookie,
    WebSocket: class extends WebSocket {
      constructor(url, protocols, options) {
        super(url, protocols, { perMessageDeflate, ...options, headers: { ...options?.headers, ...cookieHeader() } });
      }
    },
    async fetch(url, init) {
      const response = await fetch(url, { ...init, headers: { ...Object.fromEntries(new Headers(init.headers)), ...cookieHeader() } });
      response.headers.getSetCookie().forEach(setCookie);
      return response;
    },
  };
}

createServer(async (request, response) => {
  response.end(JSON.stringify(await run(await json(request), newRuntime())));
}).listen({ host: '127.0.0.1', port }, () => console.log('listening'));
