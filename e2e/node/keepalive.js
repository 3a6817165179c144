// Usage: node keepalive.js ROUNDS URL ORIGIN NEXT_URL
// Each round requests URL with that Origin and then NEXT_URL from one keep-alive agent, and prints both results.
import http from 'node:http';

const [rounds, url, origin, next] = process.argv.slice(2);
const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });

function get(target, headers) {
  return new Promise((resolve) => {
    http.get(target, { agent, headers }, (res) => res.resume().on('end', () => resolve(res.statusCode)))
      .on('error', (err) => resolve(err.code));
  });
}

for (let i = 0; i < Number(rounds); i++) {
  console.log(await get(url, { origin }), await get(next, {}));
}
agent.destroy();
