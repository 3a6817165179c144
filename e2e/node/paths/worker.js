// A service worker with the usual cache-first strategy. Like most, it ignores Cache-Control.
let stored = Promise.resolve();

async function respond(request) {
  const cache = await caches.open('responses');
  if (!request.headers.has('Kz-Session')) await stored; // or a repeated request would race with the end of the first
  const cached = await cache.match(request);
  if (cached) return cached;
  const response = await fetch(request);
  if (response.ok) stored = Promise.allSettled([stored, cache.put(request, response.clone())]);
  return response;
}

self.addEventListener('activate', (event) => event.waitUntil(self.clients.claim()));
self.addEventListener('fetch', (event) => event.request.method === 'GET' && event.respondWith(respond(event.request)));
