// The client of the workloads of e2e/harness/webapp, for Node and for browsers. Job and Outcome are defined there.

// As countStalls in paths.go.
let stalls = 0;
let lastTick = Date.now();
setInterval(() => {
  if (Date.now() - lastTick > 500) stalls++;
  lastTick = Date.now();
}, 100);

// The same bytes as noise in workloads.go.
function noise(length) {
  const data = new Uint8Array(length);
  for (let i = 0, state = 1; i < length; i++) {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    data[i] = state >>> 24;
  }
  return data;
}

async function digest(pieces) {
  const data = await new Blob(pieces).arrayBuffer();
  const hash = new Uint8Array(await crypto.subtle.digest('SHA-256', data));
  return `${data.byteLength} bytes, SHA-256 ${Array.from(hash, (byte) => byte.toString(16).padStart(2, '0')).join('')}`;
}

// Any close event fails the workload, even if the library would connect again: the application has lost its session.
function converse(job, { library, WebSocket }, upload, signal) {
  const url = `ws://${job.Link}${job.Target}`;
  const socket = job.UsesLibrary ? new library.ReconnectingWebSocket(url, { WebSocket }) : new WebSocket(url);
  socket.binaryType = 'arraybuffer';
  signal.addEventListener('abort', () => socket.close());
  return new Promise((resolve, reject) => {
    const body = [];
    socket.onopen = () => upload && socket.send(upload);
    socket.onmessage = ({ data }) => body.push(data) === job.Pieces && resolve({ body });
    socket.onerror = () => {};
    socket.onclose = ({ code, reason }) => reject(new Error(`closed with ${code} ${reason}`));
  });
}

async function download(job, fetch, body, signal, prefix = '') {
  const url = `http://${job.Link}${job.Target}`;
  const response = await fetch(url, { method: body ? 'POST' : 'GET', body, signal });
  const { status, statusText, redirected, type } = response;
  return Object.fromEntries([
    ...Object.entries({ status: `${status} ${statusText}`, url: response.url.replace(url, 'URL'), redirected, type }),
    ...Array.from(response.headers, ([name, value]) => [`header ${name}`, value]),
    ['body', [await response.arrayBuffer()]],
  ].map(([name, value]) => [prefix + name, value]));
}

async function rotateCookies(job, runtime, signal) {
  runtime.setCookie(`rl_session=${crypto.randomUUID()}`);
  await runtime.fetch(`http://${job.Link}${job.RenewPath}`, { method: 'POST', signal });
  setTimeout(() => signal.aborted || rotateCookies(job, runtime, signal).catch(() => {}), job.RotationMillis);
}

async function perform(job, runtime, upload, signal) {
  if (job.Rotates) await rotateCookies(job, runtime, signal);
  if (job.IsSocket) return converse(job, runtime, upload, signal);
  const { library, fetch } = runtime;
  return download(job, job.UsesLibrary ? library.createFetch({ fetch }) : fetch, upload, signal);
}

// Returns the Outcome of a job. The runtime has the module kzfast.js as library, the standard WebSocket and fetch, and setCookie.
export async function run(job, runtime) {
  const upload = job.UploadBytes > 0 ? noise(job.UploadBytes) : undefined;
  const ended = new AbortController();
  const timeout = new Promise((_, reject) => setTimeout(reject, job.TimeoutMillis, new Error('timed out')));
  const settle = (promise) => Promise.race([promise, timeout]).catch((error) => ({ error }));
  const [StartMillis, earlierStalls] = [Date.now(), stalls];
  const seen = await settle(perform(job, runtime, upload, ended.signal));
  const EndMillis = Date.now();
  if (job.Repeats && !seen.error) Object.assign(seen, await settle(download(job, runtime.fetch, upload, ended.signal, 'repeated ')));
  ended.abort();
  await new Promise((resolve) => setTimeout(resolve, 100)); // a timer of the library may have run before the tick
  const Fields = {};
  for (const [name, value] of Object.entries(seen)) Fields[name] = Array.isArray(value) ? await digest(value) : String(value);
  return { Fields, StartMillis, EndMillis, Stalled: stalls > earlierStalls };
}
