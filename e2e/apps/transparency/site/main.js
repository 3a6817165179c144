// A single-page app that leaves what it saw in window.results.
import { fetch as resumingFetch, ReconnectingWebSocket } from '../../../../client/js/kzfast.js';
import { naiveReaders, runSteps } from '../steps.mjs';

const otherOrigin = location.origin.replace('//app.', '//api.');

async function call(url, init, send = fetch) {
  const response = await send(url, { credentials: 'include', ...init });
  return { status: response.status, url: response.url, revision: response.headers.get('X-Revision'), body: await response.text() };
}

function listen(url) {
  const source = new EventSource(url);
  const seen = { events: [], ids: [] };
  return new Promise((resolve, reject) => {
    source.onerror = () => reject(new Error('the stream failed'));
    source.onmessage = ({ type, data, lastEventId }) => {
      seen.events.push([type, data]);
      seen.ids.push(lastEventId);
      if (type === 'end') resolve(seen);
    };
    source.addEventListener('end', source.onmessage);
  }).finally(() => source.close());
}

function chat(Socket, query) {
  const socket = new Socket(`${location.origin.replace('http', 'ws')}/api/socket?${query}`, ['other', 'chat']);
  const messages = [];
  return new Promise((resolve) => {
    socket.onopen = () => socket.send('hello');
    socket.onmessage = ({ data }) => {
      messages.push([socket.protocol, data]);
      socket.send('bye');
    };
    socket.onclose = ({ code, reason }) => resolve({ messages, close: [code, reason] });
  }).finally(() => socket.close());
}

const steps = {
  assets: async () => (await import('./order.js')).render(),
  login: () => call('/api/login', { method: 'POST', body: new URLSearchParams({ user: 'zoe' }) }),
  document: () => call('/api/documents/application.json'),
  ...naiveReaders(location.origin),
  'EventSource split': () => listen('/api/streams/split/'),
  'EventSource numbered': () => listen(`${otherOrigin}/api/streams/numbered/`),
  'our fetch': () => call('/api/streams/ndjson/kzfast', { method: 'POST' }, resumingFetch),
  'our fetch cross-origin': () => call(`${otherOrigin}/api/streams/comments/kzfast`, { method: 'POST' }, resumingFetch),
  WebSocket: () => chat(WebSocket, 'native'),
  'kzfast.js': () => chat(ReconnectingWebSocket, 'kzfast'),
};
for (const method of ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS']) {
  const headers = { 'Content-Type': 'application/json', Authorization: 'Bearer token', 'X-Trace': '1' };
  const init = { method, headers, body: ['GET', 'HEAD'].includes(method) ? null : '{"name":"Zoë"}' };
  steps[`${method} own`] = () => call('/api/items/own', init);
  steps[`${method} cross-origin`] = () => call(`${otherOrigin}/api/items/cross-origin-${method}`, init);
}
// Ports share cookies, so those of an earlier run must go.
for (const name of ['session', 'theme']) document.cookie = `${name}=; Path=/; Max-Age=0`;
window.results = runSteps(steps);
