package httpadapter_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httputil"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/httpadapter"
	"github.com/kzfast/kzfast/internal/testutil/handlertest"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func serve(t *testing.T, o httpadapter.Options, h http.HandlerFunc) *handlertest.Server {
	return handlertest.ServeSite(t, httpadapter.New(h, o))
}

const (
	get  = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
	ours = "Date: " + handlertest.Date + "\r\nServer: Kaazing Gateway\r\n"
	head = "HTTP/1.1 200 OK\r\n"
	last = "Connection: close\r\n"
	text = "Content-Type: text/plain; charset=utf-8\r\n"
)

func TestFraming(t *testing.T) {
	flushed := func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "one")
		w.(http.Flusher).Flush()
		io.WriteString(w, "two")
	}
	for name, c := range map[string]struct {
		handler       http.HandlerFunc
		request, want string
	}{
		"empty":            {func(http.ResponseWriter, *http.Request) {}, get, head + ours + "Content-Length: 0\r\n" + last + "\r\n"},
		"whole":            {func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "one") }, get, head + text + ours + "Content-Length: 3\r\n" + last + "\r\none"},
		"flushed":          {flushed, get, head + text + ours + last + "Transfer-Encoding: chunked\r\n\r\n3\r\none\r\n3\r\ntwo\r\n0\r\n\r\n"},
		"flushed HTTP/1.0": {flushed, "GET / HTTP/1.0\r\n\r\n", "HTTP/1.0 200 OK\r\n" + last + text + ours + "\r\nonetwo"},
		"flushed HEAD":     {flushed, "HEAD" + get[3:], head + text + ours + last + "\r\n"},
		"aborted": {func(w http.ResponseWriter, r *http.Request) {
			flushed(w, r)
			panic(http.ErrAbortHandler)
		}, get, head + text + ours + last + "Transfer-Encoding: chunked\r\n\r\n3\r\none\r\n3\r\ntwo\r\n"},
		"shorter than announced": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "4")
			io.WriteString(w, "one")
		}, "GET / HTTP/1.1\r\nHost: a\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n" + text + ours + "\r\none"},
	} {
		if got := serve(t, httpadapter.Options{Layout: http1.LayoutCloseLast}, c.handler).Raw(t, c.request); got != c.want {
			t.Errorf("%s: got\n%q, want\n%q", name, got, c.want)
		}
	}
}

func TestUnreadBodyKeepsTheConnectionIfItIsShort(t *testing.T) {
	responded := make(chan struct{})
	s := serve(t, httpadapter.Options{MaxConcurrent: 1}, func(_ http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			responded <- struct{}{}
		}
	})
	for size, wantClose := range map[int]bool{4: false, 200_000: false, 300_000: true} {
		c := s.Dial(t, fmt.Sprintf("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n", size))
		<-responded
		if got := s.Raw(t, get); !strings.HasPrefix(got, head) {
			t.Errorf("while a body of %d bytes is awaited, another client gets %q", size, got)
		}
		go c.Write(make([]byte, size))
		res, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if res.Close != wantClose {
			t.Errorf("a body of %d bytes closes the connection: %t, want %t", size, res.Close, wantClose)
		}
	}
}

func TestPanicCostsOneConnectionAndIsCounted(t *testing.T) {
	s := serve(t, httpadapter.Options{}, func(http.ResponseWriter, *http.Request) { panic("bug") })
	for range 2 {
		if got := s.Raw(t, get); got != "" {
			t.Errorf("got %q", got)
		}
	}
	for deadline := time.Now().Add(time.Minute); s.Engine.Stats().Panics != 2; s.Raw(t, "OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n") {
		if time.Now().After(deadline) {
			t.Fatalf("%d panics are counted, want 2", s.Engine.Stats().Panics)
		}
	}
}

// More than all buffers hold goes each way at once, so both sides have to be paused and resumed.
func TestLargeBodyInFullDuplex(t *testing.T) {
	s := serve(t, httpadapter.Options{}, func(w http.ResponseWriter, r *http.Request) {
		http.NewResponseController(w).EnableFullDuplex()
		io.Copy(w, r.Body)
	})
	sent := make([]byte, 16<<20)
	rand.NewChaCha8([32]byte{}).Read(sent)
	c := s.Dial(t, "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n")
	go func() {
		chunks := httputil.NewChunkedWriter(c)
		io.Copy(chunks, struct{ io.Reader }{bytes.NewReader(sent)})
		chunks.Close()
		io.WriteString(c, "\r\n")
	}()
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(got, sent) || r.Close {
		t.Errorf("%s%d of %d bytes came back, close %v: %v", integrity.MarkRead(err), len(got), len(sent), r.Close, err)
	}
}

func TestContinueIsSentWhenTheHandlerReads(t *testing.T) {
	s := serve(t, httpadapter.Options{}, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/read" {
			io.Copy(w, r.Body)
		}
	})
	const request = "POST %s HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n"
	if got := s.Raw(t, fmt.Sprintf(request, "/")); !strings.HasPrefix(got, head) {
		t.Errorf("a handler that reads nothing: got %q", got)
	}
	c := s.Dial(t, fmt.Sprintf(request, "/read"))
	in := bufio.NewReader(c)
	if r, err := http.ReadResponse(in, nil); err != nil || r.StatusCode != 100 {
		t.Fatalf("got %v, %v, want 100", r, err)
	}
	io.WriteString(c, "hi")
	if r, err := http.ReadResponse(in, nil); err != nil || r.ContentLength != 2 {
		t.Errorf("got %v, %v, want the body back", r, err)
	}
}

func TestReadDeadline(t *testing.T) {
	testkit.Slow(t)
	s := serve(t, httpadapter.Options{}, func(w http.ResponseWriter, r *http.Request) {
		http.NewResponseController(w).SetReadDeadline(time.Now().Add(time.Millisecond))
		_, err := io.ReadAll(r.Body)
		fmt.Fprint(w, errors.Is(err, os.ErrDeadlineExceeded))
	})
	if got := s.Raw(t, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n"); !strings.HasSuffix(got, "true") {
		t.Errorf("got %q", got)
	}
}

func TestHandlerEndsWhenItsClientLeaves(t *testing.T) {
	ended := make(chan error)
	s := serve(t, httpadapter.Options{}, func(w http.ResponseWriter, r *http.Request) {
		_, err := io.Copy(w, rand.NewChaCha8([32]byte{}))
		<-r.Context().Done()
		ended <- err
	})
	c := s.Dial(t, get)
	c.Read(make([]byte, 1))
	c.Close()
	if err := <-ended; err == nil {
		t.Error("Write has not failed")
	}
}

func TestHalfClosedClientGetsItsResponse(t *testing.T) {
	for halfClose, want := range map[bool]error{true: nil, false: context.Canceled} {
		s := serve(t, httpadapter.Options{HalfClose: halfClose}, func(w http.ResponseWriter, r *http.Request) {
			w.(http.Flusher).Flush()
			if <-httpadapter.HalfClosed(r.Context()); !halfClose {
				<-r.Context().Done()
			}
			fmt.Fprint(w, r.Context().Err())
		})
		c := s.Dial(t, get)
		r, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatal(err)
		}
		c.CloseWrite()
		if got, err := io.ReadAll(r.Body); err != nil || string(got) != fmt.Sprint(want) {
			t.Errorf("HalfClose %v: got %q, %v", halfClose, got, err)
		}
	}
}

func TestMaxConcurrent(t *testing.T) {
	var running atomic.Int32
	held, release := context.WithCancel(t.Context())
	defer release()
	s := serve(t, httpadapter.Options{MaxConcurrent: 2}, func(http.ResponseWriter, *http.Request) {
		if n := running.Add(1); n > 2 {
			t.Errorf("%d requests at once", n)
		}
		<-held.Done()
		running.Add(-1)
	})
	var clients []io.Reader
	for range 8 {
		clients = append(clients, s.Dial(t, get))
	}
	s.Raw(t, "OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n") // the loop has seen the others
	testkit.Eventually(t, "two requests run at once", func() bool { return running.Load() >= 2 })
	release()
	for _, c := range clients {
		if got, _ := io.ReadAll(c); !bytes.HasPrefix(got, []byte(head)) {
			t.Errorf("got %q", got)
		}
	}
}
