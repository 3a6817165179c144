package proxy

import (
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// A backend that only receives begins with a FIN, just as a port forwarder does whose target is gone.
func TestEarlyFINIsAFailureUnlessTheBackendTakesData(t *testing.T) {
	ends := map[string]func(*testing.T) (r *rig, far *looptest.Conn, send func(string), finish func()){
		"one gateway": func(t *testing.T) (*rig, *looptest.Conn, func(string), func()) {
			r, near, far := connectedStream(t)
			return r, far, near.Says, near.Handler.EOF
		},
		"inner end": func(t *testing.T) (*rig, *looptest.Conn, func(string), func()) {
			r, near := newRig(t, Options{}), frameWire{new(looptest.Conn), t, true}
			request := session.Request{Fields: []http1.Field{streamField}}
			websocket.Accept(r.w, near.Conn, &session.Route{Service: r.s}, &session.Upgrade{Request: request})
			far := r.last(1)
			far.Connect()
			return r, far, func(s string) { near.send(wsproto.OpBinary, s) }, func() { near.send(wsproto.OpClose, normalClose) }
		},
	}
	for end, connect := range ends {
		for name, tt := range map[string]struct {
			head   string // sent before the backend's FIN
			upload string
			err    error
			wantUp bool
		}{
			"takes the upload":  {upload: "a file", wantUp: true},
			"resets the upload": {upload: "a file", err: syscall.EPIPE},
			"takes the rest":    {head: "a ", upload: "file", wantUp: true},
			"has it all by now": {head: strings.Repeat("x", minBulkUpload), wantUp: true},
			"takes no more":     {head: "a request"},
			"is sent nothing":   {},
		} {
			t.Run(end+"/"+name, func(t *testing.T) {
				r, far, send, finish := connect(t)
				if tt.head != "" {
					send(tt.head)
				}
				far.Handler.EOF()
				if tt.upload != "" {
					send(tt.upload)
				}
				finish()
				r.l.Advance(session.Tick)
				far.Handler.Closed(tt.err)
				// Any recorded error prompts a probe.
				if got := r.s.Pool().Backends()[0].Summary().Error; (got == "") != tt.wantUp || far.Text() != tt.head+tt.upload {
					t.Errorf("error %q; the backend got %q", got, far.Text())
				}
			})
		}
	}
}

// An immediate reset can fail the connect of a TCP check.
func TestResetOfASilentClientWithoutABackendWaits(t *testing.T) {
	for request, waits := range map[string]bool{"": true, "request": false} {
		r := newRig(t, Options{})
		near := r.acceptTCP(request)
		r.last(1).Handler.Closed(syscall.ECONNREFUSED)
		wantEnd(t, "client", near, "reset")
		if d, _ := near.Handler.(*session.Stream).LingerTime(); (d == session.Tick) != waits {
			t.Errorf("after %q, the reset waits for %v", request, d)
		}
	}
}
