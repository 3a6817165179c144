// Prints a topic by the browser's build of mqtt.js, which takes any standard socket: node mqtt.mjs ADDRESS
import WebSocket from 'ws';
import { ReconnectingWebSocket } from '../../../client/js/kzfast.js';

globalThis.self = globalThis.window = globalThis;
globalThis.navigator ??= { language: 'en' };
const { default: mqtt } = await import('mqtt/dist/mqtt.esm');

const client = mqtt.connect(`ws://${process.argv[2]}/`, {
  createWebsocket: (url, protocols) => new ReconnectingWebSocket(url, protocols, { retry: false, WebSocket }),
  forceNativeWebSocket: true,
  timerVariant: 'native',
});
client.on('connect', async () => {
  await client.subscribeAsync('numbers');
  client.publish('requests', 'count');
});
client.on('close', () => client.disconnecting || console.log('closed'));
client.on('message', (_, message) => {
  console.log(`${message}`);
  if (`${message}` === 'done') client.end();
});
