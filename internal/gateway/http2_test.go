package gateway

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// http2Client starts a gateway before a back end, and returns a client with one connection over HTTP/2
// and where the back end's pages are.
func http2Client(t *testing.T, ip string, backend http.HandlerFunc) (*http.Client, string) {
	b := freeport.NewServer(t, backend)
	t.Cleanup(b.Close)
	id := testkit.NewIdentity(ip)
	at := freeport.At(t, ip)
	start(t, "<security>"+store(t, "keystore", id)+"</security><service><name>pages</name><accept>https://"+at+"/</accept>"+
		"<connect>"+b.URL+"/</connect><type>http.proxy</type></service>")
	tr := &http.Transport{TLSClientConfig: trusting(id), ForceAttemptHTTP2: true, DisableCompression: true, MaxConnsPerHost: 1}
	t.Cleanup(tr.CloseIdleConnections)
	return &http.Client{Transport: tr, Timeout: 30 * time.Second}, "https://" + at + "/"
}

// Large content goes both ways at once in many requests of one connection, while one client reads nothing.
func TestLargeContentOverHTTP2(t *testing.T) { // not parallel: it needs the CPUs
	client, url := http2Client(t, freeport.Loopback("127.0.0.130"), func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/sum" {
			sum := sha256.New()
			n, err := io.Copy(sum, r.Body)
			fmt.Fprintf(rw, "%d %x %v", n, sum.Sum(nil), err)
			return
		}
		_, _ = rw.Write(bytes.Repeat([]byte("0123456789abcdef"), 1<<18))
	})
	slow, err := client.Get(url + "large")
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Body.Close()
	var all sync.WaitGroup
	for i := range 6 {
		all.Go(func() {
			content := bytes.Repeat([]byte{byte(i), 1, 2}, 700_000)
			var from io.Reader = bytes.NewReader(content)
			if i%2 == 0 {
				from = io.MultiReader(from) // of no known length
			}
			a, err := client.Post(url+"sum", "text/plain", from)
			if err != nil {
				t.Error(err)
				return
			}
			defer a.Body.Close()
			got, err := io.ReadAll(a.Body)
			if want := fmt.Sprintf("%d %x <nil>", len(content), sha256.Sum256(content)); err != nil || string(got) != want || a.ProtoMajor != 2 {
				t.Errorf("upload: %s %q %v, want %q", a.Proto, got, err, want)
			}
			a, err = client.Get(url + "large")
			if err != nil {
				t.Error(err)
				return
			}
			defer a.Body.Close()
			if n, err := io.Copy(io.Discard, a.Body); n != 1<<22 || err != nil {
				t.Errorf("download: %d bytes, %v", n, err)
			}
		})
	}
	all.Wait()
	if n, err := io.Copy(io.Discard, slow.Body); n != 1<<22 || err != nil {
		t.Errorf("slow download: %d bytes, %v", n, err)
	}
}

// A request that its client takes back ends at the back end, and the connection goes on.
func TestCanceledOverHTTP2(t *testing.T) {
	begun, ended := make(chan bool, 1), make(chan error, 1)
	client, url := http2Client(t, freeport.Loopback("127.0.0.131"), func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/wait" {
			return
		}
		begun <- true
		select {
		case <-r.Context().Done():
			ended <- nil
		case <-time.After(10 * time.Second):
			ended <- context.DeadlineExceeded
		}
	})
	ctx, cancel := context.WithCancel(t.Context())
	go func() { <-begun; cancel() }()
	if _, err := client.Do(testkit.Must(http.NewRequestWithContext(ctx, "GET", url+"wait", nil))); err == nil {
		t.Error("there is an answer")
	}
	if err := <-ended; err != nil {
		t.Errorf("the back end goes on: %v", err)
	}
	if a, err := client.Get(url); err != nil || a.StatusCode != 200 {
		t.Errorf("the next request: %v", err)
	}
}

// What HTTP/1.1 says besides the page reaches a client over HTTP/2 as well.
func TestAnswersOverHTTP2(t *testing.T) {
	client, url := http2Client(t, freeport.Loopback("127.0.0.132"), func(rw http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/empty":
			rw.WriteHeader(http.StatusNoContent)
		case "/same":
			rw.Header().Set("ETag", `"a"`)
			rw.WriteHeader(http.StatusNotModified)
		case "/broken":
			rw.Header().Set("Content-Length", "100")
			_, _ = io.WriteString(rw, "half")
			_ = http.NewResponseController(rw).Flush()
			panic(http.ErrAbortHandler)
		case "/stream":
			for i := range 3 {
				fmt.Fprint(rw, i)
				_ = http.NewResponseController(rw).Flush()
			}
		default:
			rw.Header()["Set-Cookie"] = []string{"a=b", "c=d"}
			rw.Header().Set("X-Seen", r.Method+" "+r.Host+" "+r.Header.Get("Cookie")+strings.Join(r.Header["Connection"], ","))
			_, _ = io.WriteString(rw, "page")
		}
	})
	for _, c := range []struct {
		method, path, want string
		status             int
		broken             bool
	}{
		{"GET", "", "page", 200, false}, {"HEAD", "", "", 200, false}, {"GET", "empty", "", 204, false}, {"GET", "same", "", 304, false},
		{"GET", "stream", "012", 200, false}, {"GET", "broken", "half", 200, true}, {"GET", "a%20b?c=%2F", "page", 200, false},
	} {
		r := testkit.Must(http.NewRequest(c.method, url+c.path, nil))
		r.Header.Set("Cookie", "a=b")
		a, err := client.Do(r)
		if err != nil {
			t.Fatalf("%s %s: %v", c.method, c.path, err)
		}
		got, err := io.ReadAll(a.Body)
		a.Body.Close()
		if a.StatusCode != c.status || string(got) != c.want || (err != nil) != c.broken || a.ProtoMajor != 2 {
			t.Errorf("%s %s: %s %s %q %v", c.method, c.path, a.Proto, a.Status, got, err)
		}
		if seen := a.Header.Get("X-Seen"); c.want == "page" && (!strings.HasSuffix(seen, " a=b") || len(a.Header["Set-Cookie"]) != 2) {
			t.Errorf("%s: the back end has seen %q, the client %v", c.path, seen, a.Header)
		}
	}
}

func TestNoContentWithALengthOverHTTP2(t *testing.T) {
	t.Parallel()
	client, url := http2Client(t, "127.0.0.1", func(rw http.ResponseWriter, _ *http.Request) {
		if c, _, err := http.NewResponseController(rw).Hijack(); err == nil {
			io.WriteString(c, "HTTP/1.1 204 No Content\r\nContent-Length: 4\r\n\r\n")
			c.Close()
		}
	})
	r, err := client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if _, err := io.ReadAll(r.Body); err != nil || r.ProtoMajor != 2 || r.StatusCode != 204 || r.Header.Get("Content-Length") != "" {
		t.Errorf("got %s %s %v, %v", r.Proto, r.Status, r.Header, err)
	}
}

// A stream cannot leave its loop, but an emulated WebSocket may live on another. Each request has a connection of its own
// here, so that about half of them come to the other loop.
func TestHTTP2ReachesEmulatedWebSocketOnAnotherLoop(t *testing.T) {
	overBoth(t, emulationConfig, func(t *testing.T, running func(*testing.T, int) string) {
		noLeaks(t)
		url := running(t, 9)
		send := func(method, target, body string) *http.Response {
			tr := browser()
			tr.ForceAttemptHTTP2, tr.DisableKeepAlives = true, true
			t.Cleanup(tr.CloseIdleConnections)
			res, err := tr.RoundTrip(testkit.Must(http.NewRequest(method, target, strings.NewReader(body))))
			if err != nil {
				t.Fatalf("%s %s: %v", method, target, err)
			}
			return res
		}
		for range 12 {
			urls := strings.Split(content(t, send("POST", url+"/echo/;e/cbm", ">|<")), "\n")
			down := send("GET", urls[1], "")
			expect(t, down.Body, "\x0100\xff")
			for _, text := range []string{"short", strings.Repeat("long", 30_000)} {
				up := send("POST", urls[0], string(wse.AppendReconnect(message(text))))
				if content(t, up); up.StatusCode != http.StatusOK {
					t.Fatalf("the upstream request got %s, want 200", up.Status)
				}
				expect(t, down.Body, string(message(text)))
			}
			down.Body.Close()
		}
	})
}
