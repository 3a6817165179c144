package front

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// An eagerSite writes zeros whenever its client has room. They compress so well that no client is slow to read them.
type eagerSite struct {
	loophttp.NopRequestHandler
	visit  loophttp.RequestContext
	pieces int
}

func (s *eagerSite) Serve(v loophttp.RequestContext) loophttp.RequestHandler { s.visit = v; return s }

func (s *eagerSite) Body([]byte, bool) {
	s.visit.Respond(200, []byte("OK"), []http1.Field{{Name: []byte("Content-Type"), Value: []byte("text/plain")}}, true)
	s.Drained()
}

func (s *eagerSite) Drained() {
	for ; s.pieces < 100 && !s.visit.Congested(); s.pieces++ {
		s.visit.Write(make([]byte, compression.PieceBytes))
	}
}

func (*eagerSite) Disconnected() {}

func TestCompressionTakesTwoPiecesPerTurn(t *testing.T) {
	w, loop := newTestWorker()
	site := new(eagerSite)
	route := pageRoute(site, nil)
	route.Compresses = true
	c := connect(w, route)
	turn := func(want int, when string) {
		t.Helper()
		posts := loop.posts
		loop.posts = nil
		for _, fn := range posts {
			fn()
		}
		if site.pieces != want {
			t.Fatalf("%s: %d pieces, want %d", when, site.pieces, want)
		}
	}
	c.data(fmt.Appendf(nil, pageHead, "", "Accept-Encoding: zstd\r\n"))
	turn(4, "second turn")
	turn(6, "third turn")
	c.over = true
	turn(6, "slow client")
	c.over = false
	c.handler.Drained()
	turn(10, "the client has caught up")
	c.handler.Closed(nil)
	turn(10, "the client has left")
}

// A manualSite leaves the response to the test.
type manualSite struct{ visit loophttp.RequestContext }

func (s *manualSite) Serve(v loophttp.RequestContext) loophttp.RequestHandler {
	s.visit = v
	return loophttp.NopRequestHandler{}
}

func askForGzip(w *Worker) (*tape, loophttp.RequestContext) {
	site := new(manualSite)
	route := pageRoute(site, nil)
	route.Compresses = true
	c := connect(w, route)
	c.data(fmt.Appendf(nil, pageHead, "", "Accept-Encoding: gzip\r\n"))
	return c, site.visit
}

func respondUnsized(v loophttp.RequestContext, media string, chunked bool) {
	fields := []http1.Field{{Name: []byte("Content-Type"), Value: []byte(media)}}
	if chunked {
		fields = append(fields, chunkedEncoding)
	}
	v.Respond(200, []byte("OK"), fields, !chunked)
}

// wantDecoded checks the only response on c, and reports whether it is compressed.
func wantDecoded(t *testing.T, c *tape, want string) bool {
	t.Helper()
	in := bufio.NewReader(&c.out)
	res := testkit.Must(http.ReadResponse(in, nil))
	body, compressed := testkit.Must(io.ReadAll(res.Body)), res.Header.Get("Content-Encoding") == "gzip"
	if len(body) > len(want) {
		t.Errorf("%d bytes have become %d", len(want), len(body))
	}
	if compressed {
		body = testkit.Must(io.ReadAll(testkit.Must(gzip.NewReader(bytes.NewReader(body)))))
	}
	if string(body) != want || in.Buffered() > 0 {
		t.Errorf(integrity.Marker+"got %d bytes and %d behind them, want %d", len(body), in.Buffered(), len(want))
	}
	return compressed
}

func TestCompressionEnlargesNoStream(t *testing.T) {
	const line = `{"model":"m","created_at":"2026-01-02T03:04:05Z","response":"token","done":false}` + "\n"
	for _, tt := range []struct {
		media, first, next string
		compressed         bool
	}{
		{"application/x-ndjson", line, line, true},
		{"application/x-ndjson", "1\n", "2\n", false},
		{"application/x-ndjson", strings.Repeat(line, 50), line, true},
		{"text/plain", strings.Repeat(line, 30), "a line of a log\n", true},
		{"application/x-ndjson", strings.Repeat(`{"token":"word"}`+"\n", 5), "", false},
		{"application/json", "{}", "", false},
		{"application/json", "[", line, true},
		{"application/geo+json", `{"features":[`, strings.Repeat(line, 10), true},
		{"application/json", "Once", " upon", false},
		{"text/csv", "a,b\n", strings.Repeat("1,2\n", 20), true},
		{"text/plain", "Once", " upon", false},
		{"text/html", "Once", " upon", false},
		{"text/html", "", "", false},
		{"text/html", "<!DOCTYPE html>", strings.Repeat("<p>", 100), true},
		{"application/json", strings.Repeat(line, 50), "", true},
		{"application/x-ndjson", strings.Repeat(line, 300), line, true},
	} {
		for _, chunked := range []bool{false, true} {
			w, loop := newTestWorker()
			c, v := askForGzip(w)
			respondUnsized(v, tt.media, chunked)
			for i, text := 0, tt.first; i <= 300 && text != ""; i, text = i+1, tt.next {
				if chunked {
					text = fmt.Sprintf("%x\r\n%s\r\n", len(text), text)
				}
				before := c.out.Len()
				if v.Write([]byte(text)); c.out.Len() == before {
					t.Fatalf("%s: write %d is held back", tt.media, i)
				}
			}
			if chunked {
				v.Write(lastChunk)
			}
			v.End()
			loop.settle()
			if got := wantDecoded(t, c, tt.first+strings.Repeat(tt.next, 300)); got != tt.compressed {
				t.Errorf("%s that begins with %d bytes, chunked %v: compressed is %v", tt.media, len(tt.first), chunked, got)
			}
		}
	}
}

func TestPendingHeadLeavesWithoutABody(t *testing.T) {
	for _, event := range []string{"turn", "cut", "snapshot", "upgrade"} {
		w, loop := newTestWorker()
		c, v := askForGzip(w)
		w.Hold(event == "upgrade")
		respondUnsized(v, "application/json", true)
		switch event {
		case "turn", "upgrade":
			loop.settle()
		case "cut":
			v.Cut()
		case "snapshot":
			v.(loophttp.Snapshotter).Snapshot(nil)
		}
		if got := c.text(); !strings.HasPrefix(got, "HTTP/1.1 200") || !strings.Contains(got, "gzip") {
			t.Errorf("%s: got %q", event, got)
		}
	}
}

// Backends may deliver many complete responses in one turn of the loop.
func TestCompressedResponsesTakeTurns(t *testing.T) {
	w, loop := newTestWorker()
	script := strings.Repeat("f(x);", 10_000)
	perTurn := compressionBudget/len(script) + 1
	var clients []*tape
	for i := range 20 {
		c, v := askForGzip(w)
		if i >= perTurn && v.Room() >= len(script) {
			t.Fatal("a site may put the script into its Reply, which is compressed at once")
		}
		respondUnsized(v, "text/javascript", false)
		v.Write([]byte(script))
		v.Write([]byte(fmt.Sprint(i)))
		v.End()
		if i == 7 {
			c.handler.Closed(nil)
		}
		clients = append(clients, c)
	}
	for turn := 1; turn*perTurn < len(clients); turn++ {
		complete := 0
		for _, c := range clients {
			if bytes.HasSuffix(c.out.Bytes(), lastChunk) {
				complete++
			}
		}
		if complete != turn*perTurn {
			t.Fatalf("%d responses are complete in turn %d", complete, turn)
		}
		posts := loop.posts
		loop.posts = nil
		for _, fn := range posts {
			fn()
		}
	}
	for i, c := range clients {
		if i != 7 && !wantDecoded(t, c, script+fmt.Sprint(i)) {
			t.Errorf("response %d is not compressed", i)
		}
	}
}

// The replay for a returning client is one write of up to its whole window.
func TestLongWriteIsCompressedOverSeveralTurns(t *testing.T) {
	for short := range 24 { // a piece ends at each byte of the last chunk and the trailers
		w, loop := newTestWorker()
		c, v := askForGzip(w)
		text := strings.Repeat("a", 3*compressionBudget-short)
		respondUnsized(v, "text/plain", true)
		v.Write(fmt.Appendf(nil, "%x\r\n%s\r\n0\r\nA: b\r\n\r\n", len(text), text))
		v.End()
		turns := 0
		for ; !strings.HasSuffix(c.text(), "\r\n0\r\nA: b\r\n\r\n") && len(loop.posts) > 0; turns++ {
			next := loop.posts[0]
			loop.posts = loop.posts[1:]
			next()
		}
		if !wantDecoded(t, c, text) || turns < 3 {
			t.Errorf("%d bytes took %d turns, or are not compressed", len(text), turns)
		}
	}
}
