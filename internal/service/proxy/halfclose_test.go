package proxy

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// An endedConn is a backend's connection whose FIN has arrived when anybody asks.
type endedConn struct{ session.Transport }

func (endedConn) HasEOF() bool { return true }

type endedLoop struct{ *loop }

func (l endedLoop) Dial(to session.DialInfo, open func(session.Transport) session.Handler) {
	l.loop.Dial(to, func(t session.Transport) session.Handler { return open(endedConn{t}) })
}

// The backend would take a FIN for the end of the upload.
func TestSilentClientOfHalfClosedBackendTimesOut(t *testing.T) {
	r := newRig(t, Options{})
	r.w.Loop = endedLoop{r.l}
	near, far := r.acceptTCP(""), r.last(1)
	far.Connect()
	far.Handler.EOF()
	near.Says("more")
	for range halfClosedIdleTimeout / halfCloseInterval {
		r.l.Advance(halfCloseInterval)
		far.Handler.Timeout()
	}
	if !near.SaidAll || near.Closed || far.Text() != "more" {
		t.Fatalf("client half-closed %v, closed %v; the backend got %q", near.SaidAll, near.Closed, far.Text())
	}
	far.Handler.Timeout()
	wantEnd(t, "client", near, "FIN")
	wantEnd(t, "backend", far, "reset")
}

// A half-close during the dial becomes a Close frame if the backend that is reached in the end is a WebSocket.
func TestHalfCloseBeforeFallbackToWebSocket(t *testing.T) {
	r := newRig(t, Options{Targets: []Target{
		{Addrs: addrs("127.0.0.1:1")},
		{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "b", Target: "/"}},
	}})
	near := new(looptest.Conn)
	r.w.AcceptStream(&session.Request{Client: near}, &session.Route{Service: r.s}, session.Raw, new(clientlimit.Claim)).EOF()
	r.last(1).Refuse()
	far := r.last(2)
	shaken(t, far)
	r.l.Settle()
	far.Out.Reset()
	if near.Closed {
		t.Error("the client is closed before the backend's answer")
	}
	if far.Handler.Data(wsproto.AppendClose(nil, wsproto.CodeNormal, nil)); !near.Closed || far.Out.Len() > 0 {
		t.Errorf("the backend's Close frame was not taken for an answer: the client is closed: %v; the backend got %q", near.Closed, far.Text())
	}
}

// Two gateways carry TCP over a WebSocket, and the backend's FIN reaches the client as one.
func TestFINOfTCPBackendCrossesWebSocket(t *testing.T) {
	r := newWebSocketRig(t)
	near, far := r.acceptTCP("request"), r.last(1)
	shaken(t, far)
	frame := r.s.endingFor(io.EOF, true, false)
	far.Says(string(wsproto.AppendClose(nil, frame.code, []byte(frame.reason))))
	if near.Resets || !near.SaidAll {
		t.Errorf("the client is reset: %v; it has a FIN: %v", near.Resets, near.SaidAll)
	}
}

type webSocketRecorder struct{ *recorder }

func (webSocketRecorder) Kind() session.Kind { return session.KindWebSocket }

// A backend that resets its connection behind its FIN has dropped the upload, so 1000 would be a false confirmation.
func TestResetBehindHeldFINIsALoss(t *testing.T) {
	r := newRig(t, Options{})
	r.w.Loop = endedLoop{r.l}
	near := webSocketRecorder{&recorder{Stub: sessiontest.NewStub(r.w), w: r.w}}
	c := &client{near.recorder, r.s.Open(near, new(session.Request))}
	far := r.last(1)
	far.Connect()
	far.Full = true
	c.recv.Frame(near, &wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: 1, Data: []byte("a")})
	far.Handler.EOF()
	far.Handler.Closed(syscall.EPIPE)
	c.closedWith(t, wsproto.CodeServiceRestart)
}

// A client that half-closes right after its request may be gone, so the silence of an HTTP backend is limited.
func TestSilentHTTPBackendOfHalfClosedClient(t *testing.T) {
	const pause, patience = responseIdleTimeout - time.Second, time.Hour
	const header = "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n"
	for _, c := range []struct {
		name       string
		halfCloses bool
		pieces     []string // of the response, each after a pause
		want       time.Duration
	}{
		{"no response", true, nil, responseIdleTimeout},
		{"stalled body", true, []string{header, "a", "b"}, 3*pause + responseIdleTimeout},
		{"no half-close", false, nil, patience},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newHTTPRig(t, func(far net.Conn) {
				_ = far.SetDeadline(time.Now().Add(patience))
				_, _ = http.ReadRequest(bufio.NewReader(far))
				for _, piece := range c.pieces {
					time.Sleep(pause)
					_, _ = io.WriteString(far, piece)
				}
				_, _ = io.Copy(io.Discard, far)
			})
			halfClosed := make(chan struct{})
			if c.halfCloses {
				close(halfClosed)
			}
			w, began := httptest.NewRecorder(), time.Now()
			defer func() {
				if got := recover(); (got == http.ErrAbortHandler) != (c.pieces != nil) {
					t.Errorf("%s: panic %v; only a partial response is aborted", c.name, got)
				}
				if got := time.Since(began); got != c.want {
					t.Errorf("%s: ended after %v with %d %q, want %v", c.name, got, w.Code, w.Body, c.want)
				}
				if n := r.s.Pool().Endpoints()[0].Leases(); n != 0 || c.halfCloses && failures(r.s) != 0 {
					t.Errorf("%s: %d leases, %d failures", c.name, n, failures(r.s))
				}
			}()
			r.s.serveDuplex(w, httptest.NewRequestWithContext(t.Context(), "GET", "/", nil), "", halfClosed)
		})
	}
}
