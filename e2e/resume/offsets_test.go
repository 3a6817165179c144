//go:build linux

package resume

import (
	"bufio"
	"compress/gzip"
	"context"
	"crypto/sha512"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// record returns line n of a stream. It compresses to about half.
func record(n int) string {
	return fmt.Sprintf(`{"n":%d,"text":"%x"}`, n, sha512.Sum512(fmt.Append(nil, n)))
}

// sendRecords sends the first record, and once start is closed the others as fast as it can.
func sendRecords(w http.ResponseWriter, req *http.Request, count int, compresses bool, start <-chan struct{}) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	var out io.Writer = w
	packer := gzip.NewWriter(io.Discard)
	if compresses {
		w.Header().Set("Content-Encoding", "gzip")
		packer.Reset(w)
		out = packer
	}
	defer packer.Close()
	fmt.Fprintln(out, record(0))
	_, _ = packer.Flush(), http.NewResponseController(w).Flush() // the client reports what is missing
	select {
	case <-start:
	case <-req.Context().Done():
		return
	}
	for n := 1; n < count; n++ {
		fmt.Fprintln(out, record(n))
	}
}

// proxyTo runs the members in front of a backend, with these accept options.
func (s *site) proxyTo(backend http.HandlerFunc, options ...string) {
	server := httptest.NewServer(backend)
	s.t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	s.Settings = harness.Elements("kz:profile", "wan") // the others declare members of a busy machine dead
	s.RunCluster(fmt.Sprintf("<service><name>app</name><accept>http://%s/</accept><connect>%s/</connect><type>http.proxy</type>%s%s</service>",
		s.network.addr, server.URL, s.props(), harness.Options(append(options, "http.bind", "{ip}:{port}")...)))
	s.SeeOneAnother()
	s.network.leadTo(s.Members[0])
}

// A watchedTransport notes what passes below a [client.Transport].
type watchedTransport struct {
	http.Transport
	hasAcked, hasDecoded, hasUsedHTTP2 atomic.Bool
}

func (w *watchedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	res, err := w.Transport.RoundTrip(req)
	if err == nil {
		w.hasAcked.CompareAndSwap(false, res.StatusCode == http.StatusNoContent)
		w.hasUsedHTTP2.CompareAndSwap(false, res.ProtoMajor == 2)
		w.hasDecoded.CompareAndSwap(false, res.Uncompressed)
	}
	return res, err
}

// records begins a stream. The result verifies the records up to a number, and reports whether there were so many.
func (s *site) records(via http.RoundTripper) (readTo func(int) bool) {
	return s.recordsAt("http://"+s.network.addr+"/", via)
}

func (s *site) recordsAt(url string, via http.RoundTripper) (readTo func(int) bool) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 4*harness.Patience)
	s.t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	res, err := via.RoundTrip(req) //nolint:bodyclose // by the cleanup
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { res.Body.Close() })
	if res.StatusCode != http.StatusOK || res.Header.Get("Content-Type") != "application/x-ndjson" {
		s.t.Fatalf("got %s with %v", res.Status, res.Header)
	}
	lines, n := bufio.NewScanner(res.Body), 0
	return func(end int) bool {
		for ; n < end && lines.Scan() && lines.Err() == nil; n++ {
			if lines.Text() != record(n) {
				s.t.Fatalf(integrity.Marker+"got %q in place of record %d", lines.Text(), n)
			}
		}
		if lines.Err() != nil {
			s.t.Fatalf("after %d records: %v", n, lines.Err())
		}
		return n == end
	}
}

func (s *site) awaitNothingKept() {
	s.t.Helper()
	harness.Eventually(s.t, harness.Patience, func() bool { return s.metric("gateway_resumable_kept_bytes", "") == 0 }, "a response that has arrived is still kept")
}

// The backend would fill the window many times during each fault.
func TestTransportResumesFastNDJSON(t *testing.T) {
	t.Parallel()
	for _, compressor := range []string{"nobody", "backend", "gateway"} {
		t.Run("compressed by "+compressor, func(t *testing.T) {
			t.Parallel()
			const part = 5000 // records; more than a window, also when compressed
			s, start := newSite(t), make(chan struct{})
			s.proxyTo(func(w http.ResponseWriter, req *http.Request) {
				if req.Method != http.MethodPost || strings.Contains(fmt.Sprint(req.Header), "Kz-") {
					t.Errorf("the backend got %s with %v", req.Method, req.Header)
				}
				sendRecords(w, req, 4*part, compressor == "backend", start)
			}, "kz:compression", map[bool]string{true: "off", false: "on"}[compressor == "nobody"])
			base := &watchedTransport{Transport: http.Transport{DisableKeepAlives: true}}
			readTo := s.records(&client.Transport{Base: base, Silence: 500 * time.Millisecond})
			readTo(1)
			harness.Eventually(t, harness.Patience, base.hasAcked.Load, "no acknowledgement")
			owner := s.Members[0]
			s.network.leadTo(s.Members[1])
			s.network.silence()
			close(start)
			readTo(part)
			s.network.reset()
			owner.Reload()
			readTo(2 * part)
			s.network.silence()
			owner.ReplaceProgram()
			owner.Reload()
			if !readTo(4*part) || readTo(4*part+1) {
				t.Error(integrity.Marker + "the stream has the wrong length")
			}
			if n := s.returns("relayed"); n < 3 || base.hasDecoded.Load() != (compressor == "gateway") {
				t.Errorf("%v relayed returns; decoded by net/http: %v", n, base.hasDecoded.Load())
			}
			s.awaitNothingKept()
		})
	}
}

func TestAcknowledgementsSpendNoClientLimit(t *testing.T) {
	t.Parallel()
	const count = 10000
	s, start := newSite(t), make(chan struct{})
	s.proxyTo(func(w http.ResponseWriter, req *http.Request) { sendRecords(w, req, count, false, start) },
		"kz:client.handshake.rate", "2/min", "kz:client.connections", "1")
	base := new(watchedTransport)
	readTo := s.records(&client.Transport{Base: base, Silence: -1})
	harness.Eventually(t, harness.Patience, base.hasAcked.Load, "no acknowledgement")
	if close(start); !readTo(count) || readTo(count+1) {
		t.Error(integrity.Marker + "the stream has the wrong length")
	}
	s.awaitNothingKept()
	s.records(base)(count) // a client that does not resume
	s.Members[0].WantSum(1, 1, "gateway_unresumable_streams_total", `reason="client"`)
}

// Nothing is configured: the window holds 3 s of these tokens, and fetch notices the silence after 15 s.
func TestWithOpenAISurvivesASilentCutAt300TokensASecond(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.AppModules)
	s := newSite(t)
	var isEnough atomic.Bool
	sent := make(chan string, 1)
	s.proxyTo(func(w http.ResponseWriter, req *http.Request) {
		_, _ = io.Copy(io.Discard, req.Body) // or the server would not notice the end of the connection
		w.Header().Set("Content-Type", "text/event-stream")
		var printed strings.Builder
		tick := time.NewTicker(time.Second / 30)
		defer tick.Stop()
		for n := 1; !isEnough.Load() && req.Context().Err() == nil; n++ {
			fmt.Fprintf(w, "data: %-282s\n\n", fmt.Sprintf(`{"choices":[{"delta":{"content":"%d"}}]}`, n))
			_ = http.NewResponseController(w).Flush() // the client reports what is missing
			if fmt.Fprintln(&printed, n); n%10 == 0 {
				<-tick.C
			}
		}
		fmt.Fprint(w, "data: [DONE]\n\n")
		sent <- printed.String() + "done\n"
	})
	sdk, out := s.client("openai.mjs")
	sdk.WaitFor("\n300\n", 0, 2*harness.Patience)
	s.move(out, func() {})
	s.awaitProgress(out)
	before := s.returns("resumed")
	s.network.silence()
	harness.Holds(2*harness.Patience, func() bool { return s.returns("resumed") > before })
	isEnough.Store(true)
	if status := sdk.Exit(harness.Patience); status != 0 || out() != <-sent {
		t.Fatalf("the client exited with %d after %q", status, out()[max(len(out())-800, 0):])
	}
}

func TestWithExpressCompressionResumesInNode(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.serve("express_server.mjs", "")
	_, out := s.client("ndjson.mjs")
	s.roam(out)
}

func TestWithChromiumExpressCompressionResumesAcrossOrigins(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	s := newSite(t)
	s.properties = []string{"kz:client.credentials", "any"} // signatures pass the preflight
	s.roam(s.open(s.serve("express_server.mjs", "<cross-site-constraint><allow-origin>*</allow-origin></cross-site-constraint>"), `
		const { fetch } = await import('/kzfast.js');
		const response = await fetch(url, { method: 'POST' });
		let rest = '';
		for await (const text of response.body.pipeThrough(new TextDecoderStream())) {
			const lines = (rest + text).split('\n');
			rest = lines.pop();
			lines.forEach(show);
		}`))
}

// The page leaves once an acknowledgement has passed, across origins.
func TestWithChromiumLeavingThePageCancelsItsStream(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	s := newSite(t)
	s.open(s.serve("model_server.mjs", ""), `
		const { createFetch } = await import('/kzfast.js');
		await createFetch({ async fetch(...args) {
			const response = await window.fetch(...args);
			if (response.status === 204) location.reload();
			return response;
		} })(url);`)
	s.backend.WaitFor("cancelled\n", 0, harness.Patience)
}
