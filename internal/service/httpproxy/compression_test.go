package httpproxy

import (
	"bufio"
	"compress/gzip"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
)

var page = strings.Repeat("<p>A line of a page.</p>\n", 8000)

const textHead = "HTTP/1.1 200 OK\r\nContent-Type: text/css\r\n"

func serveCompressing(t *testing.T, back string) string {
	t.Helper()
	r, addr := serve(t, back, Options{})
	r.on(func() { r.route.Compresses = true })
	return addr
}

// decompressed returns the body of a response that must have that coding.
func decompressed(t *testing.T, resp *http.Response, coding string) io.Reader {
	t.Helper()
	if resp.Header.Get("Content-Encoding") != coding || resp.Header.Get("Vary") != "Accept-Encoding" {
		t.Fatalf("want %s: %s %v", coding, resp.Status, resp.Header)
	}
	if coding == "gzip" {
		r, err := gzip.NewReader(resp.Body)
		check(t, err)
		return r
	}
	r, err := zstd.NewReader(resp.Body, zstd.WithDecoderConcurrency(1))
	check(t, err)
	t.Cleanup(r.Close)
	return r
}

func TestCompressionFramesEveryBody(t *testing.T) {
	chunks := fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n1;a=b\r\n<\r\n0%x\r\n%s\r\n0\r\n", len(page)-1, page[1:])
	for name, c := range map[string]struct{ rest, want, trailer string }{
		"length":   {rest: fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(page), page), want: page},
		"chunks":   {rest: chunks + "\r\n", want: page},
		"trailers": {rest: chunks + "Server-Timing: db\r\n\r\n", want: page, trailer: "db"},
		"close":    {rest: "\r\n" + page, want: page},
	} {
		t.Run(name, func(t *testing.T) {
			c1, in := dial(t, serveCompressing(t, rawBackend(t, func(conn net.Conn, r *bufio.Reader) {
				readHead(r)
				io.WriteString(conn, textHead+"Connection: close\r\n"+c.rest)
			})))
			for _, coding := range []string{"gzip", "zstd", "gzip"} { // the connection lasts
				fmt.Fprintf(c1, "HEAD /a/ HTTP/1.1\r\nHost: a\r\nAccept-Encoding: %s\r\n\r\nGET /a/ HTTP/1.1\r\nHost: a\r\nAccept-Encoding: %[1]s\r\n\r\n", coding)
				head, err := http.ReadResponse(in, &http.Request{Method: "HEAD"})
				check(t, err)
				if head.Header.Get("Content-Encoding") != coding || head.ContentLength >= 0 {
					t.Errorf("HEAD: %v", head.Header)
				}
				resp, err := http.ReadResponse(in, nil)
				check(t, err)
				got, err := io.ReadAll(decompressed(t, resp, coding))
				if err != nil || string(got) != c.want || bodyOf(t, resp) != "" || resp.Trailer.Get("Server-Timing") != c.trailer {
					t.Fatalf("%s: %d of %d bytes, trailers %v, %v", coding, len(got), len(c.want), resp.Trailer, err)
				}
			}
		})
	}
}

func TestCompressionShowsTruncation(t *testing.T) {
	for _, rest := range []string{"Content-Length: 1000\r\n\r\nhalf", "Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n"} {
		addr := serveCompressing(t, rawBackend(t, func(conn net.Conn, r *bufio.Reader) {
			readHead(r)
			io.WriteString(conn, textHead+rest)
		}))
		for _, coding := range []string{"gzip", "zstd"} {
			resp := get(t, addr, "/a/", "Accept-Encoding: "+coding)
			got, err := io.ReadAll(decompressed(t, resp, coding))
			if _, framing := io.ReadAll(resp.Body); string(got) != "half" || err == nil || framing == nil {
				t.Errorf("%s, %q: got %q, %v, and %v from the framing", coding, rest, got, err, framing)
			}
		}
	}
}

func TestServerThatDropsACompressedDownloadIsBlamed(t *testing.T) {
	h, addr := serve(t, rawBackend(t, func(conn net.Conn, r *bufio.Reader) {
		readHead(r)
		io.WriteString(conn, textHead+"Content-Length: 1000000\r\n\r\n"+page)
	}), Options{})
	h.on(func() { h.route.Compresses = true })
	raw(t, addr, "GET /a/ HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\n\r\n")
	if f := h.Pool().Backends()[0].Summary(); f.Error == "" {
		t.Errorf("%+v", f)
	}
}

func TestCompressionDelaysNoEvent(t *testing.T) {
	read := make(chan struct{})
	addr := serveCompressing(t, startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.URL.RawQuery)
		for i := range 3 {
			fmt.Fprintln(w, "event", i)
			w.(http.Flusher).Flush()
			select {
			case <-read:
			case <-r.Context().Done():
			}
		}
	}))
	for _, c := range []struct{ media, coding string }{{"text/csv", "gzip"}, {"text/csv", "zstd"}, {"text/event-stream", "gzip"}} {
		resp := get(t, addr, "/a/?"+c.media, "Accept-Encoding: "+c.coding)
		var body io.Reader = resp.Body
		if c.media != "text/event-stream" {
			body = decompressed(t, resp, c.coding)
		}
		for i := range 3 {
			got := make([]byte, len("event 0\n"))
			if _, err := io.ReadFull(body, got); err != nil || string(got) != fmt.Sprintln("event", i) {
				t.Fatalf("%v: got %q, %v", c, got, err)
			}
			read <- struct{}{}
		}
	}
}

// The backend sends each record only when the client has the head and all earlier records.
func TestTricklingRecordsShrinkForABrowser(t *testing.T) {
	const accept = "Accept-Encoding: gzip, deflate, br, zstd"
	records := make(chan string, 1)
	defer close(records)
	addr := serveCompressing(t, startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("ETag", `"v1"`)
		if r.Header.Get("If-None-Match") != "" {
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader(""))
			return
		}
		w.(http.Flusher).Flush()
		for record := range records {
			io.WriteString(w, record)
			w.(http.Flusher).Flush()
		}
	}))
	resp := get(t, addr, "/a/", accept)
	var wire strings.Builder
	resp.Body = io.NopCloser(io.TeeReader(resp.Body, &wire))
	var body io.Reader
	plain := 0
	for i := range 300 {
		want := fmt.Sprintf(`{"model":"m","created_at":"2026-01-02T03:04:05.%dZ","message":{"role":"assistant","content":"%x"},"done":false}`+"\n", i*20, i*i)
		if records <- want; body == nil {
			body = decompressed(t, resp, "gzip")
		}
		got := make([]byte, len(want))
		if _, err := io.ReadFull(body, got); err != nil || string(got) != want {
			t.Fatalf("record %d: got %q, %v", i, got, err)
		}
		plain += len(want)
	}
	if t.Logf("%d bytes have become %d", plain, wire.Len()); wire.Len() > plain/4 {
		t.Error("want at most a quarter")
	}
	if again := get(t, addr, "/a/", accept, "If-None-Match: "+resp.Header.Get("ETag")); again.StatusCode != http.StatusNotModified {
		t.Errorf("revalidation: %s", again.Status)
	}
}

func TestCompressedResponseEndsBeforeItsRequestBody(t *testing.T) {
	for _, head := range []string{fmt.Sprintf("Content-Length: %d\r\n\r\n", len(page)), "\r\n"} {
		conn, in := dial(t, serveCompressing(t, rawBackend(t, func(conn net.Conn, r *bufio.Reader) {
			readHead(r)
			io.WriteString(conn, textHead+head+page)
			conn.(*net.TCPConn).CloseWrite()
			r.ReadByte()
		})))
		io.WriteString(conn, "POST /a/ HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\nContent-Length: 1\r\n\r\n")
		resp, err := http.ReadResponse(in, nil)
		check(t, err)
		if got, err := io.ReadAll(decompressed(t, resp, "gzip")); err != nil || string(got) != page {
			t.Errorf("%q: %d bytes, %v", head, len(got), err)
		}
		io.WriteString(conn, "!")
	}
}

func TestCompressionKeepsConditionsAndRanges(t *testing.T) {
	addr := serveCompressing(t, startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"v1"`)
		http.ServeContent(w, r, "page.html", time.Time{}, strings.NewReader(page))
	}))
	const marked = `W/"v1-kz-gzip"`
	for _, c := range []struct {
		lines       []string
		status      int
		tag, coding string
	}{
		{nil, 200, marked, "gzip"},
		{[]string{"If-None-Match: " + marked}, 304, marked, ""},
		{[]string{`If-None-Match: "v1"`}, 304, `"v1"`, ""},
		{[]string{`If-None-Match: W/"v0-kz-gzip"`}, 200, marked, "gzip"},
		{[]string{"If-Match: " + marked}, 200, marked, "gzip"},
		{[]string{"Range: bytes=0-999"}, 206, `"v1"`, ""},
		{[]string{"Range: bytes=0-999", `If-Range: "v1"`}, 206, `"v1"`, ""},
		{[]string{"Range: bytes=0-999", "If-Range: " + marked}, 200, marked, "gzip"},
		{[]string{"Cache-Control: no-transform"}, 200, `"v1"`, ""},
	} {
		resp := get(t, addr, "/a/", append(c.lines, "Accept-Encoding: gzip")...)
		body, h := bodyOf(t, resp), resp.Header
		if resp.StatusCode != c.status || h.Get("ETag") != c.tag || h.Get("Content-Encoding") != c.coding || h.Get("Vary") != "Accept-Encoding" ||
			c.coding == "" && !strings.HasPrefix(page, body) {
			t.Errorf("%q: got %s, %v", c.lines, resp.Status, h)
		}
	}
	if got := raw(t, addr, "GET /a/ HTTP/1.0\r\nAccept-Encoding: gzip\r\n\r\n"); !strings.HasSuffix(got, "\r\n\r\n"+page) || !strings.Contains(got, "Vary: ") {
		t.Errorf("HTTP/1.0: %.300q", got)
	}
}

func TestIfRangeResumesWhatIsNeverCompressed(t *testing.T) {
	modified := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	conn, in := dial(t, serveCompressing(t, startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.URL.RawQuery)
		http.ServeContent(w, r, "", modified, strings.NewReader(page))
	})))
	for _, c := range []struct {
		media, accept, ranges string
		status                int
	}{
		{"text/html", "gzip", "1000-", 200},
		{"video/mp4", "gzip", "1000-", 206},
		{"text/html", "gzip", "0-9,1000-", 200},
		{"text/html", "identity", "1000-", 206},
	} {
		fmt.Fprintf(conn, "GET /a/?%s HTTP/1.1\r\nHost: a\r\nAccept-Encoding: %s\r\nRange: bytes=%s\r\nIf-Range: %s\r\n\r\n",
			c.media, c.accept, c.ranges, modified.Format(http.TimeFormat))
		resp, err := http.ReadResponse(in, nil)
		check(t, err)
		body, want := io.Reader(resp.Body), page[1000:]
		if c.status == 200 {
			body, want = decompressed(t, resp, "gzip"), page
		}
		if got, err := io.ReadAll(body); resp.StatusCode != c.status || string(got) != want {
			t.Errorf("%v: %s with %d bytes, %v", c, resp.Status, len(got), err)
		}
	}
}
