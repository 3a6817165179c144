// Publishes at QoS 0, which a broker keeps for nobody, once a subscriber asks: node mqtt_publisher.mjs ADDRESS
import mqtt from 'mqtt';
import { numbers } from './numbers.mjs';

const client = await mqtt.connectAsync(`mqtt://${process.argv[2]}`);
client.on('message', async () => {
  for await (const n of numbers()) client.publish('numbers', `${n}`);
  client.publish('numbers', 'done');
});
await client.subscribeAsync('requests');
console.log('ready');
