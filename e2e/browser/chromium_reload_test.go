//go:build linux

package browser

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

const uploadSize = 32 << 20

// reloadPage counts events, and uploads a file that is larger than all buffers on its way.
var reloadPage = fmt.Sprintf(`<!doctype html><link rel="icon" href="data:,"><script>
window.seen = {last: 0, wrong: 0, errors: 0, upload: 'pending'};
const events = new EventSource('/events');
events.onerror = () => seen.errors++;
events.onmessage = e => { if (Number(e.data) !== ++seen.last) seen.wrong++; };
const file = new File([new Uint8Array(%d).map((_, i) => i %% 251)], 'file.bin');
fetch('/upload', {method: 'POST', body: file}).then(r => r.text()).then(sum => seen.upload = sum, err => seen.upload = String(err));
</script>`, uploadSize)

func TestWithChromiumStreamAndUploadOverHTTP2SurviveReloads(t *testing.T) {
	t.Parallel()
	const reloads = 10
	var streams, uploads atomic.Int32
	part := make(chan struct{}) // lets the backend read a part of the upload
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/events":
			streams.Add(1)
			w.Header().Set("Content-Type", "text/event-stream")
			for n := 1; r.Context().Err() == nil; n++ {
				_, _ = fmt.Fprintf(w, "data: %d\n\n", n)
				_ = http.NewResponseController(w).Flush()
				time.Sleep(10 * time.Millisecond)
			}
		case "/upload":
			uploads.Add(1)
			sum := sha256.New()
			for range part {
				_, _ = io.CopyN(sum, r.Body, 1<<20)
			}
			_, _ = io.Copy(sum, r.Body)
			_, _ = fmt.Fprintf(w, "%x", sum.Sum(nil))
		default:
			_, _ = io.WriteString(w, reloadPage)
		}
	}))
	t.Cleanup(site.Close)
	tab := chrome.Browser(t, "MAP nothing.invalid 127.0.0.1", chromedp.IgnoreCertErrors)
	r := harness.NewRig(t, 1)
	store, _ := harness.MakeCertificate(t, r.Members[0].IP)
	m := r.Run(0, "<security><keystore>"+harness.Elements("type", "PEM", "file", store)+"</keystore></security>"+
		harness.Svc("site", "http.proxy", "https", "/", "<connect>"+site.URL+"/</connect>", ""))
	chrome.Do(t, tab, "open the page", chromedp.Navigate("https://"+m.Addr()+"/"))
	chrome.See(t, tab, `performance.getEntriesByType('navigation')[0].nextHopProtocol`, "h2")

	func() {
		defer close(part)
		for i := range reloads {
			select {
			case part <- struct{}{}:
			case <-time.After(harness.Patience):
				t.Fatal("the upload does not arrive")
			}
			chrome.Until(t, tab, fmt.Sprintf("seen.last > %d", 5*i))
			if report := m.ReloadReport(); len(report.Closed) > 0 || report.Kept == 0 {
				t.Fatalf("reload %d: %+v", i, report)
			}
		}
		chrome.SeeIntact(t, tab, "seen.upload", "pending")
	}()

	file := make([]byte, uploadSize)
	for i := range file {
		file[i] = byte(i % 251)
	}
	chrome.Until(t, tab, "seen.upload !== 'pending'")
	chrome.SeeIntact(t, tab, "seen.upload", fmt.Sprintf("%x", sha256.Sum256(file)))
	chrome.Until(t, tab, "(window.mark ??= seen.last) + 5 < seen.last")
	chrome.SeeIntact(t, tab, "`${seen.wrong} wrong`", "0 wrong")
	chrome.See(t, tab, "`${seen.errors} errors`", "0 errors")
	if streams.Load() != 1 || uploads.Load() != 1 {
		t.Errorf(integrity.Marker+"the backend has had %d streams and %d uploads, want one of each", streams.Load(), uploads.Load())
	}
}
