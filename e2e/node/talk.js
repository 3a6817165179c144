// Clients that ask one question after another: node talk.js URI COUNT ADDRESS... prints a
// line when all are inside, when one has moved, and for whatever must not happen. The
// addresses are those of the URI's host. With IN_ORDER set, it tries them in order instead of picking one.
import WebSocket from 'ws';
import { ReconnectingWebSocket } from '../../client/js/kzfast.js';

const [uri, count, ...addresses] = process.argv.slice(2);

function lookup(host, options, done) {
  if (process.env.IN_ORDER) return done(null, addresses.map((address) => ({ address, family: 4 })));
  const address = addresses[Math.floor(Math.random() * addresses.length)];
  if (options.all) done(null, [{ address, family: 4 }]);
  else done(null, address, 4);
}

class Socket extends WebSocket {
  constructor(url, protocols, options) {
    super(url, protocols, { ...options, lookup, autoSelectFamily: true });
  }
}

let inside = 0;
for (let i = 0; i < Number(count); i++) {
  let n = 0;
  const socket = new ReconnectingWebSocket(uri, { WebSocket: Socket, maxQueued: 0 });
  const ask = () => { if (!socket.send(`question ${++n}`)) console.log('fault: not sent'); };
  socket.onopen = (e) => {
    if (e.moved) return console.log(`moved to ${socket.member}`);
    if (++inside === Number(count)) console.log('all inside');
    ask();
  };
  socket.onclose = (e) => { if (!e.moved) console.log(`fault: lost with ${e.code}`); };
  socket.onmessage = (e) => {
    if (e.data !== `question ${n}`) console.log(`fault: ${e.data} after question ${n}`);
    setTimeout(ask, 20);
  };
}
