// The Node side of e2e/transparency: node main.mjs CONTROL_PORT REPLICA_PORT...
// GET /ORIGIN at the control port runs all clients against that origin, and returns what they saw.
import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { clients } from './clients.mjs';
import { createReplica } from './replica.mjs';
import { naiveReaders, runSteps } from './steps.mjs';

// No other name resolves, so an SDK cannot reach its vendor.
const { lookup } = dns;
dns.lookup = (host, ...rest) => {
  if (host === '127.0.0.1' || host.endsWith('.example.test')) lookup('127.0.0.1', ...rest);
  else process.nextTick(rest.at(-1), new Error(`${host} is not part of the test`));
};

const control = createServer(async (request, response) => {
  const origin = decodeURIComponent(request.url.slice(1));
  response.end(JSON.stringify(await runSteps({ ...clients(origin), ...naiveReaders(origin) })));
});

for (const [i, port] of process.argv.slice(2).entries()) {
  const server = i === 0 ? control : createReplica();
  server.keepAliveTimeout = 0; // a closing idle connection could fail a request
  await once(server.listen(port, '127.0.0.1'), 'listening');
}
console.log('listening');
