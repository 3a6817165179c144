// Two users of chat.mjs: node chat_users.mjs URL [PID]. With the PID of the server, they kill it and chat on.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { on } from 'node:events';
import { WebSocket } from 'ws';

const [site, server] = process.argv.slice(2);
const { host } = new URL(site);

const page = await fetch(site);
assert.equal(await page.text(), '<title>chat</title>');
const cookie = page.headers.get('set-cookie');
assert.equal(cookie, 'user=ann');

const api = await fetch(`${site}api/rooms?sort=a%20b`, { headers: { cookie } });
assert.deepEqual(await api.json(), { url: '/api/rooms?sort=a%20b', host, cookie, forwarded: true });

async function join(url, origin) {
  const ws = new WebSocket(`ws://${host}${url}`, { origin, headers: { cookie } });
  const messages = on(ws, 'message', { close: ['close'] });
  const next = async () => (await messages.next()).value[0];
  const greeted = async () => assert.deepEqual(JSON.parse(await next()), { url, host, cookie, origin, forwarded: true });
  await greeted();
  return { ws, next, greeted };
}

const users = [await join('/rooms/7?name=ann', `http://${host}`), await join('/rooms/7?name=bob', 'https://partner.example.com')];

async function say(message) {
  users[0].ws.send(message);
  for (const user of users) assert.ok(message.equals(await user.next()));
}

await say(randomBytes(16 << 20));
if (server) {
  process.kill(Number(server), 'SIGKILL');
  for (const user of users) await user.greeted();
  await say(Buffer.from('still here'));
}
for (const user of users) user.ws.close();
console.log('ok');
