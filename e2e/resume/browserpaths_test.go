//go:build linux

package resume

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// cachingWorker stores every response under its URL, whatever its headers say, and serves from the cache first.
const cachingWorker = `
	onactivate = (e) => e.waitUntil(clients.claim());
	onfetch = (e) => e.respondWith(caches.open('all').then(async (cache) => {
		if (!await cache.match(e.request.url)) await cache.put(e.request.url, await fetch(e.request));
		return cache.match(e.request.url);
	}));`

// The page prints a line for each case, which must be what the standard fetch gets.
func TestWithChromiumFetchEqualsTheStandardOne(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Method == http.MethodGet && req.URL.RawQuery == "signed" { // it answers no preflight
			w.Header().Set("Access-Control-Allow-Origin", "*")
			io.WriteString(w, "file")
		}
	}))
	t.Cleanup(store.Close)
	serve := func(contentType, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", contentType)
			io.WriteString(w, body)
		}
	}
	s, app := newSite(t), http.NewServeMux()
	app.Handle("/", serve("text/html", "<!doctype html>"))
	app.Handle("/kzfast.js", http.FileServer(http.Dir("../client/js")))
	app.Handle("/worker.js", serve("text/javascript", cachingWorker))
	app.Handle("/download", http.RedirectHandler(store.URL+"/?signed", http.StatusSeeOther))
	app.HandleFunc("/gzip", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		w.Header().Set("Content-Encoding", "gzip")
		http.NewResponseController(w).Flush()
		packer := gzip.NewWriter(w)
		io.WriteString(packer, "text")
		packer.Close()
	})
	app.HandleFunc("/renewing", func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		io.WriteString(w, "quiet")
		http.NewResponseController(w).Flush()
		harness.Holds(harness.Patience, func() bool { return s.returns("resumed") > 0 })
	})
	s.properties = []string{"kz:client.credentials", "any"}
	s.proxyTo(app.ServeHTTP)
	out := s.open("http://"+s.network.addr+"/", `
		const { fetch: ours, createFetch } = await import('/kzfast.js');
		const print = async (response) => { output += await response.text() + ' ' + response.redirected + '\n'; };
		await print(await ours('/download'));
		await print(await ours('/download', { method: 'POST', body: '{}' }));
		document.cookie = '`+loginCookie+`';
		const quiet = await createFetch({ silence: 200 })('/renewing');
		document.cookie = '`+loginCookie+`renewed';
		await print(quiet);
		const isControlled = new Promise((resolve) => { navigator.serviceWorker.oncontrollerchange = resolve; });
		await navigator.serviceWorker.register('/worker.js');
		await isControlled;
		await print(await ours('/gzip'));
		await print(await fetch('/gzip'));`)
	const want = "file true\nfile true\nquiet false\ntext false\ntext false\n"
	if !harness.Holds(2*harness.Patience, func() bool { return out() == want }) || s.returns("resumed") == 0 || s.returns("denied") > 0 {
		t.Errorf("got %q after %v returns and %v denied ones", out(), s.returns("resumed"), s.returns("denied"))
	}
}
