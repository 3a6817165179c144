// A GraphQL subscription: node graphqlws_server.mjs HOST PORT
import { buildSchema } from 'graphql';
import { useServer } from 'graphql-ws/use/ws';
import { WebSocketServer } from 'ws';
import { numbers } from './numbers.mjs';

async function* count() {
  for await (const n of numbers()) yield { count: n };
}

const [, , host, port] = process.argv;
const schema = buildSchema('type Query { count: Int } type Subscription { count: Int }');
useServer({ schema, roots: { subscription: { count } } }, new WebSocketServer({ host, port: Number(port) }));
