package download

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/testutil/handlertest"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// modes are the three ways from the file to the client.
var modes = map[string]func(*Download){
	"sendfile":           func(*Download) {},
	"read on the loop":   func(d *Download) { d.lacksSendfile = true },
	"read by goroutines": func(d *Download) { d.window = 0 },
}

// A site sends its file, without the first byte, to every client.
type site struct {
	path    string
	content []byte
	mode    func(*Download)
	started chan *Download
}

func newSite(t *testing.T, size int, mode func(*Download)) *site {
	s := &site{filepath.Join(t.TempDir(), "file"), make([]byte, size), mode, make(chan *Download, 2)}
	rand.NewChaCha8([32]byte{}).Read(s.content)
	if err := os.WriteFile(s.path, s.content, 0o600); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *site) Serve(v loophttp.RequestContext) loophttp.RequestHandler {
	f, _ := os.Open(s.path)
	defer f.Close()
	d, _ := New(f, 1, int64(len(s.content)-1))
	s.mode(d)
	s.started <- d
	v.Reply().Status = 200
	v.Stream(d.left)
	return &starter{d, v}
}

// A starter starts a download once the visit may end.
type starter struct {
	*Download
	v loophttp.RequestContext
}

func (s *starter) Body([]byte, bool) { s.Start(s.v) }

const get = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"

func respond(t *testing.T, in *bufio.Reader) *http.Response {
	t.Helper()
	r, err := http.ReadResponse(in, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func eachMode(t *testing.T, test func(*testing.T, *site)) {
	for name, mode := range modes {
		t.Run(name, func(t *testing.T) { test(t, newSite(t, 3*minWindow+12345, mode)) })
	}
}

// dialSlow returns a client whose small window makes the server wait again and again.
func dialSlow(t *testing.T, s *site, requests string) (*net.TCPConn, *bufio.Reader) {
	c := handlertest.ServeSite(t, s).Dial(t, "")
	c.SetReadBuffer(128 << 10)
	io.WriteString(c, requests)
	return c, bufio.NewReader(c)
}

func TestPipelinedDownloadsOfAHalfClosedClientArriveWhole(t *testing.T) {
	eachMode(t, func(t *testing.T, s *site) {
		c, in := dialSlow(t, s, get+get)
		for i := range 2 {
			r := respond(t, in)
			if i == 1 {
				c.CloseWrite()
			}
			if got, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(got, s.content[1:]) {
				t.Fatalf("%sresponse %d: %d bytes, %v", integrity.MarkRead(err), i, len(got), err)
			}
		}
	})
}

func TestFileThatShrinksCutsTheResponse(t *testing.T) {
	eachMode(t, func(t *testing.T, s *site) {
		_, in := dialSlow(t, s, get)
		r := respond(t, in)
		if err := os.Truncate(s.path, int64(len(s.content)-100)); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r.Body); !errors.Is(err, io.ErrUnexpectedEOF) || !bytes.Equal(got, s.content[1:len(s.content)-100]) {
			t.Errorf("%s%d bytes, %v", integrity.MarkRead(err), len(got), err)
		}
	})
}

func TestResetClosesTheFile(t *testing.T) {
	eachMode(t, func(t *testing.T, s *site) {
		c, in := dialSlow(t, s, get)
		respond(t, in)
		c.SetLinger(0)
		c.Close()
		d := <-s.started
		for deadline := time.Now().Add(time.Minute); Control(d.file, func(int) error { return nil }) == nil; <-time.After(time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("the file is still open")
			}
		}
	})
}

func TestRateOfTheRouteHolds(t *testing.T) {
	for name, mode := range modes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, began := newSite(t, 50_000, mode), time.Now()
			r := respond(t, bufio.NewReader(handlertest.Serve(t, &front.Route{Handler: s, Rate: 100_000}).Dial(t, get)))
			if got, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(got, s.content[1:]) {
				t.Fatalf("%s%d bytes, %v", integrity.MarkRead(err), len(got), err)
			}
			if took := time.Since(began); took < 400*time.Millisecond {
				t.Errorf("half a second's worth took %v", took)
			}
		})
	}
}
