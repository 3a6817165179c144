//go:build linux

package resume

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// Each stream here has many windows, so it completes only if the acknowledgements leave the silent connection too.
const http2Records = 20000

// A secureSite offers HTTP/2 in front of a backend that sends one record, and the others after the connection has gone silent.
type secureSite struct {
	*site
	url, authority string
	start          chan struct{}
}

func newSecureSite(t *testing.T) *secureSite {
	s := &secureSite{site: newSite(t), start: make(chan struct{})}
	library := harness.ReadFile(t, "../client/js/kzfast.js")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		switch {
		case req.Method == http.MethodPost:
			sendRecords(w, req, http2Records, false, s.start)
		case req.URL.Path == "/kzfast.js":
			w.Header().Set("Content-Type", "text/javascript")
			_, _ = w.Write(library) // the page reports a failed import
		default:
			fmt.Fprint(w, "<!doctype html><title>records</title>")
		}
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	store, authority := harness.MakeCertificate(t, s.Network+".200")
	s.url, s.authority = "https://"+s.network.addr+"/", authority
	s.Settings = harness.Elements("kz:profile", "wan") // the others declare members of a busy machine dead
	s.site.start("http.proxy", "https", server.URL+"/", "", "<security><keystore><file>"+store+"</file></keystore></security>")
	return s
}

// silence silences the connection of a stream that has been acknowledged, and lets the backend go on.
func (s *secureSite) silence() {
	s.network.silence()
	close(s.start)
}

// wantAllRecords silences a client that prints "begun", and in the end the number of records.
func (s *secureSite) wantAllRecords(out output, within time.Duration) {
	s.t.Helper()
	harness.Eventually(s.t, harness.Patience, func() bool { return out() != "" }, "the stream does not begin")
	s.silence()
	began, want := time.Now(), fmt.Sprintf("begun\n%d\n", http2Records)
	if !harness.Holds(within, func() bool { return out() == want }) {
		s.t.Fatalf("the client printed %q, want %q", out(), want)
	}
	s.t.Logf("complete after %v", time.Since(began))
}

// countRecords is the body of an async function with url, print and createFetch. The stream has begun when an acknowledgement
// has passed, and the silence is longer than it takes the test to notice that.
const countRecords = `
	let isAcknowledged = false;
	const response = await createFetch({ silence: 5000, async fetch(...args) {
		const response = await fetch(...args);
		if (response.status === 204 && !isAcknowledged) print('begun');
		isAcknowledged ||= response.status === 204;
		return response;
	} })(url, { method: 'POST' });
	print((await response.text()).split('\n').length - 1);`

// Node gives up a silent connection by itself after two minutes.
func TestWithNodeStreamLeavesASilentHTTP2Connection(t *testing.T) {
	t.Parallel()
	s := newSecureSite(t)
	script := fmt.Sprintf("import { createFetch } from %q; const url = %q, print = (line) => console.log(String(line)); %s",
		harness.Absolute(t, "../client/js/kzfast.js"), s.url, countRecords)
	node := harness.Start(t, s.Dir, "client", []string{"NODE_EXTRA_CA_CERTS=" + s.authority}, "node", "--input-type=module", "--eval", script)
	s.wantAllRecords(func() string { return node.Text(0) }, harness.Patience)
}

func TestWithChromiumStreamLeavesASilentHTTP2Connection(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	s := newSecureSite(t)
	tab := chrome.Browser(t, "", chromedp.IgnoreCertErrors)
	chrome.Do(t, tab, "opening the page", chromedp.Navigate(s.url))
	evaluate := func(expression string) string {
		text, err := chromedp.Run(tab, chromedp.Evaluate[string](expression))
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	if protocol := evaluate(`performance.getEntriesByType('navigation')[0].nextHopProtocol`); protocol != "h2" {
		t.Fatalf("the page has come by %s", protocol)
	}
	evaluate(`var url = ` + strconv.Quote(s.url) + `, output = '';
		(async (print) => { const { createFetch } = await import('/kzfast.js');` + countRecords + `})((line) => { output += line + '\n'; }).catch((e) => { output += e; });
		output`)
	s.wantAllRecords(func() string { return evaluate("output") }, harness.Patience)
}

func TestTransportLeavesASilentHTTP2Connection(t *testing.T) {
	t.Parallel()
	for name, configure := range map[string]func(*http.Transport){
		"the default transport": func(*http.Transport) {},
		"only HTTP2":            func(base *http.Transport) { base.Protocols = new(http.Protocols); base.Protocols.SetHTTP2(true) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSecureSite(t)
			base := &watchedTransport{Transport: http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{RootCAs: x509.NewCertPool()}}}
			base.TLSClientConfig.RootCAs.AppendCertsFromPEM(harness.ReadFile(t, s.authority))
			configure(&base.Transport)
			t.Cleanup(base.CloseIdleConnections)
			readTo := s.recordsAt(s.url, &client.Transport{Base: base, Silence: time.Second})
			readTo(1)
			harness.Eventually(t, harness.Patience, base.hasAcked.Load, "no acknowledgement")
			s.silence()
			if !readTo(http2Records) || readTo(http2Records+1) || !base.hasUsedHTTP2.Load() {
				t.Errorf("the stream has the wrong length; HTTP/2: %v", base.hasUsedHTTP2.Load())
			}
		})
	}
}
