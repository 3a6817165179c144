//go:build linux

package browser

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// panMap aborts requests for tiles as fast as the browser sends them, beside an event stream and a POST for each screenful.
// It ends a few screens after the gateway has begun to slow it, which a busy machine may not bring about.
const panMap = `
const events = new EventSource('/events');
let opened = 0, saved = 0, screens = 0;
events.onopen = () => opened++;
await new Promise(resolve => events.onmessage = resolve);
let left = 5;
for (const end = Date.now() + 20000; left > 0 && Date.now() < end; screens++) {
	const pan = new AbortController();
	for (let i = 0; i < 100; i++) fetch('/tile/' + screens + '/' + i, { signal: pan.signal, cache: 'no-store' }).catch(() => {});
	const reply = await (await fetch('/save', { method: 'POST', body: 'saved' })).text();
	pan.abort();
	if (reply.startsWith('saved')) saved++;
	if (reply.endsWith('slowed')) left--;
}
return { screens, isSlowed: left < 5, failed: screens - saved, opened, isOpen: events.readyState === EventSource.OPEN };`

func TestWithChromiumAbortingRequestsKeepsItsConnection(t *testing.T) {
	r := harness.NewRig(t, 1)
	m := r.Members[0]
	mux := http.NewServeMux()
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<!doctype html><title>map</title>") })
	mux.HandleFunc("/tile/", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	mux.HandleFunc("POST /save", func(w http.ResponseWriter, r *http.Request) {
		if io.Copy(w, r.Body); strings.Contains(m.Text(m.Began), "client slowed") {
			fmt.Fprint(w, " and slowed")
		}
	})
	mux.HandleFunc("/events", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprint(w, "data: hello\n\n")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	listener, err := net.Listen("tcp4", m.IP+":0")
	if err != nil {
		t.Fatal(err)
	}
	backend := &http.Server{Handler: mux}
	t.Cleanup(func() { backend.Close() })
	store, _ := harness.MakeCertificate(t, "map.example.com")
	r.Run(0, "<service>"+harness.Elements("name", "map", "accept", "https://map.example.com/", "connect", "http://"+listener.Addr().String()+"/", "type", "http.proxy")+
		harness.Options("https.bind", m.Addr())+"</service><security><keystore><file>"+store+"</file></keystore></security>")
	go backend.Serve(listener)

	var got struct {
		Screens, Failed, Opened int
		IsSlowed, IsOpen        bool
	}
	chrome.Script(t, chrome.Browser(t, "MAP map.example.com "+m.Addr(), chromedp.IgnoreCertErrors), "https://map.example.com/", panMap, &got)
	t.Logf("%d requests aborted; slowed: %v", 100*got.Screens, got.IsSlowed)
	if got.Failed > 0 || got.Opened != 1 || !got.IsOpen {
		t.Errorf("%d POSTs failed; the event stream was opened %d times, and is open: %v", got.Failed, got.Opened, got.IsOpen)
	}
}
