package proxy

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

func TestEchoedCloseCodeMarksNoServerDown(t *testing.T) {
	for _, code := range []wsproto.Code{wsproto.CodeGoingAway, wsproto.CodeServiceRestart} {
		synctest.Test(t, func(t *testing.T) {
			r := newCrew(t, 1, Options{Handover: mode.OnAnyEnd})
			c := r.open("")
			r.pass(2 * time.Second)
			c.text("hello")
			c.recv.Closed(c.recorder, code, []byte("#0"))
			leaves(r.now(), code, "#0")
			r.open("")
			if !r.s.Pool().Healthy() || len(r.l.Dials) != 2 || r.s.Pool().Waiting() > 0 {
				t.Errorf("after %d: healthy %v, %d dials, %d clients wait", code, r.s.Pool().Healthy(), len(r.l.Dials), r.s.Pool().Waiting())
			}
		})
	}
}

// Servers close an idle client with 1001. Only one that does so again at once is shutting down.
func TestIdleTimeoutMarksNoServerDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCrew(t, 2, Options{Handover: mode.OnAnyEnd})
		r.open("")
		r.pass(2 * time.Second)
		for _, want := range []uint16{1, 2} {
			leaves(r.now(), wsproto.CodeGoingAway, "idle timeout")
			r.pass(20 * time.Millisecond)
			if got := r.now().Remote.Port(); got != want {
				t.Errorf("the client is at server %d, want %d", got, want)
			}
		}
	})
}

func TestErrorThatAClientProvokesMarksNoServerDown(t *testing.T) {
	for status, healthy := range map[string]bool{"500 Internal Server Error": true, "426 Upgrade Required": true, "503 Service Unavailable": false} {
		r := newRig(t, Options{Handover: mode.OnRestart, Wait: time.Hour, Forwarding: Forwarding{Client: true}, Targets: []Target{
			{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "b", Target: "/"}},
		}})
		leave := r.s.ForwardHandshake(r.w, &session.Request{Query: []byte("crash"), Client: new(looptest.Conn)}, func(*session.HandshakeResponse) {})
		far := r.last(1)
		far.Connect()
		far.Says("HTTP/1.1 " + status + "\r\nContent-Length: 0\r\n\r\n")
		far.Handler.Closed(nil)
		leave()
		if p := r.s.Pool(); p.Healthy() != healthy || p.Backends()[0].Up() != healthy || p.Waiting() > 0 {
			t.Errorf("%s: in rotation %v, reported up %v, %d clients wait", status, p.Healthy(), p.Backends()[0].Up(), p.Waiting())
		}
		r.s.Stop()
	}
}

func TestVanishedClientIsNoNormalClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCrew(t, 1, Options{})
		c := r.open("")
		r.pass(20 * time.Millisecond)
		c.text("last words")
		c.ends(wsproto.CodeAbnormal)
		far := r.now()
		if got := (frameWire{far, t, false}).take(); !slices.Equal(got, []string{"text:last words", signOfLife}) || !far.Closed || far.Aborted {
			t.Errorf("the backend got %q; closed %v, reset %v", got, far.Closed, far.Aborted)
		}
		far.Handler.Closed(nil)
		if f := r.s.Pool().Backends()[0].Summary(); !f.Up || f.Connections != 0 {
			t.Errorf("%+v", f)
		}
	})
}

func TestWaitingClientGetsTheFreedSlotAtOnceEvenAfterAReload(t *testing.T) {
	o := Options{Wait: time.Hour, Upstream: upstream.Options{Maximum: 1}}
	r := newRig(t, o)
	first, _ := r.joined()
	impatient, second := r.open(""), r.open("")
	impatient.ends(wsproto.CodeNormal)
	r, p := r.reload(o, first, second)
	r.last(0)
	first.ends(wsproto.CodeNormal)
	p.Conns[0].Handler.Closed(nil)
	r.l.Settle()
	r.last(1)
}

func TestRedirectToTheSameHostLeaksNoConnection(t *testing.T) {
	server := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/old" {
			http.Redirect(w, r, "/new", http.StatusFound)
		}
	}))
	defer server.Close()
	r := newRig(t, Options{Targets: []Target{{
		Addrs: addrs(strings.TrimPrefix(server.URL, "http://")), HTTP: testkit.Must(url.Parse(server.URL + "/old")), Redirects: 1,
		Probe: func(context.Context, netip.AddrPort) error { return nil },
	}}})
	for range 3 {
		w := httptest.NewRecorder()
		r.s.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "/", nil))
		if w.Code != http.StatusOK {
			t.Fatalf("status %d", w.Code)
		}
	}
	testkit.Eventually(t, "no connection is counted", func() bool {
		return r.s.Pool().Backends()[0].Summary().Connections == 0 && r.s.Pool().Endpoints()[0].Leases() == 0
	})
}

func TestMalformedBodyDoesNotCountAgainstTheBackend(t *testing.T) {
	for _, c := range []struct {
		name     string
		body     io.Reader
		failures int
	}{
		{"malformed body", iotest.ErrReader(errors.New("invalid chunk length")), 0},
		{"no response", strings.NewReader("hello"), 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newHTTPRig(t, func(far net.Conn) {
				if q, err := http.ReadRequest(bufio.NewReader(far)); err == nil {
					_, _ = io.Copy(io.Discard, q.Body)
				}
			})
			w := httptest.NewRecorder()
			r.s.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "POST", "/", c.body))
			if got := failures(r.s); got != c.failures || w.Code != http.StatusBadGateway {
				t.Errorf("%s: status %d, %d failures; want 502 and %d", c.name, w.Code, got, c.failures)
			}
		})
	}
}
