// Prints a subscription over the socket of kzfast.js: node graphqlws.mjs ADDRESS
import { createClient } from 'graphql-ws';
import WebSocket from 'ws';
import { ReconnectingWebSocket } from '../../../client/js/kzfast.js';

class Socket extends ReconnectingWebSocket {
  constructor(url, protocols) { super(url, protocols, { retry: false, WebSocket }); }
}

const client = createClient({ url: `ws://${process.argv[2]}/graphql`, webSocketImpl: Socket });
for await (const { data } of client.iterate({ query: 'subscription { count }' })) console.log(data.count);
console.log('done');
