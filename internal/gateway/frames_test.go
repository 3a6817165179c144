package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/wsproto"
)

func isPlainProxy(p framePath) bool { return !p.grace && !p.handover }
func hasGrace(p framePath) bool     { return p.grace }
func hasHandover(p framePath) bool  { return p.handover }

func TestPingsPassEndToEnd(t *testing.T) {
	t.Parallel()
	onFramePaths(t, "", nil, func(_ *testing.T, r *frameRig) {
		client, backend := r.open("/")
		for _, payload := range []string{"", "ping", strings.Repeat("x", 125)} {
			backend.passes(client, ws.OpPing, payload)
			client.passes(backend, ws.OpText, "no Pong has come before this")
			client.passes(backend, ws.OpPong, payload)

			if client.passes(backend, ws.OpPing, payload); r.grace {
				client.want(ws.OpPong, "kzfast\x00") // the link is alive, however busy the backend is
			}
			backend.passes(client, ws.OpText, "no Pong has come before this")
			backend.passes(client, ws.OpPong, payload)
		}
		client.passes(backend, ws.OpPong, "unsolicited")
		backend.passes(client, ws.OpPong, "unsolicited")
	})
}

func TestLocalControlFramesAndNoCompression(t *testing.T) {
	t.Parallel()
	onFramePaths(t, localFrames, nil, func(t *testing.T, r *frameRig) {
		client, backend := r.open("/", deflateOffer)
		if client.deflates || backend.deflates {
			t.Error("compression was negotiated")
		}
		for _, ends := range [][2]*frameEnd{{client, backend}, {backend, client}} {
			ends[0].send(ws.OpPing, "ping")
			ends[0].want(ws.OpPong, "ping")
			ends[0].send(ws.OpPong, "unsolicited")
			ends[0].passes(ends[1], ws.OpText, "nothing has come before this")
		}
	})
}

func TestCloseWithoutACode(t *testing.T) {
	t.Parallel()
	for v, want := range map[string]struct{ payload, end string }{localFrames: {"\x03\xe8", "1000 "}, "": {"", "1005 "}} {
		onFramePaths(t, v, nil, func(_ *testing.T, r *frameRig) {
			client, backend := r.open("/")
			if backend.send(ws.OpClose, ""); r.grace {
				client.want(ws.OpText, r.control('E', want.end))
			} else {
				client.want(ws.OpClose, want.payload)
			}

			if client, backend = r.open("/"); r.grace {
				client.send(ws.OpText, r.control('E', "1005 "))
			} else {
				client.send(ws.OpClose, "")
			}
			backend.want(ws.OpClose, want.payload)
			if backend.send(ws.OpClose, want.payload); !r.grace {
				client.want(ws.OpClose, "")
			} else {
				client.want(ws.OpClose, want.payload)
			}
		})
	}
}

func TestGatewayAnswersPingsForAnAbsentClient(t *testing.T) {
	t.Parallel()
	onFramePaths(t, "", hasGrace, func(_ *testing.T, r *frameRig) {
		client, backend := r.open("/")
		backend.passes(client, ws.OpPing, "lost")
		client.Close()
		backend.want(ws.OpPong, "lost")
		backend.send(ws.OpPing, "absent")
		backend.want(ws.OpPong, "absent")

		client = r.resume()
		client.want(ws.OpText, r.control('C', "1"))
		backend.passes(client, ws.OpPing, "replaced")
		r.resume().want(ws.OpText, r.control('C', "1"))
		backend.want(ws.OpPong, "replaced")
	})
}

const closeServiceRestart = "\x03\xf4"

func TestPingsPassAfterAHandover(t *testing.T) {
	t.Parallel()
	onFramePaths(t, "", hasHandover, func(_ *testing.T, r *frameRig) {
		client, backend := r.open("/")
		if client.passes(backend, ws.OpPing, "lost"); r.grace {
			client.next()
		}
		backend.send(ws.OpClose, closeServiceRestart)
		client.want(ws.OpPong, "lost")
		backend = r.nextBackend()
		backend.passes(client, ws.OpPing, "next")
		client.passes(backend, ws.OpPong, "next")
	})
}

func TestReloadLosesNoPong(t *testing.T) {
	t.Parallel()
	onFramePaths(t, "", nil, func(t *testing.T, r *frameRig) {
		client, backend := r.open("/")
		reload := func(value string, isApplied func() bool) {
			r.commit(r.config("<kz:control.frames>"+value+"</kz:control.frames>", ""))
			eventually(t, "the connection follows the reload", isApplied)
		}
		isForwarded := func() bool {
			backend.send(ws.OpPong, "")
			backend.send(ws.OpText, "end")
			if client.next().Header.OpCode == ws.OpText {
				return false
			}
			client.want(ws.OpText, "end")
			return true
		}
		backend.passes(client, ws.OpPing, "in flight")
		reload("local", func() bool { return !isForwarded() })
		client.passes(backend, ws.OpPong, "in flight")
		reload("forward", isForwarded)
	})
}

// compressedJSON returns 1.2 MB of JSON, and a frame that has it compressed.
func compressedJSON() (text string, f ws.Frame) {
	var b strings.Builder
	for i := 0; b.Len() < 1_200_000; i++ {
		fmt.Fprintf(&b, `{"id":%d,"state":"open","tags":["a","b"]},`, i)
	}
	f = ws.NewTextFrame(wsproto.Deflate(nil, []byte(b.String())))
	f.Header.Rsv = ws.Rsv(true, false, false)
	return b.String(), f
}

func (e *frameEnd) wantCompressed(f ws.Frame) {
	e.t.Helper()
	if !e.want(ws.OpText, string(f.Payload)).Rsv1() {
		e.t.Fatal("a compressed message has lost RSV1")
	}
}

// wantMessage accepts text compressed or not.
func (e *frameEnd) wantMessage(text string) {
	e.t.Helper()
	f := e.next()
	var err error
	if f.Header.Rsv1() {
		f.Payload, err = wsproto.Inflate(nil, f.Payload, 2<<20)
	}
	if string(f.Payload) != text || err != nil {
		e.t.Fatalf("got %d bytes, %v; want %d", len(f.Payload), err, len(text))
	}
}

func TestBackendCompressionReachesTheClient(t *testing.T) {
	t.Parallel()
	text, compressed := compressedJSON()
	onFramePaths(t, "", nil, func(t *testing.T, r *frameRig) {
		for _, tt := range []struct{ target, offer string }{{"/?plain", deflateOffer}, {"/", "X-Offer: none"}} {
			if client, backend := r.open(tt.target, tt.offer); client.deflates || backend.deflates {
				t.Errorf("%v: compression was negotiated", tt)
			}
		}
		client, backend := r.open("/", deflateOffer)
		if !client.deflates || !backend.deflates {
			t.Fatal("compression was not negotiated")
		}
		backend.passes(client, ws.OpText, text[:1000]) // the gateway compresses nothing itself
		backend.sendFrame(compressed)
		client.wantCompressed(compressed)
		client.sendFrame(compressed)
		backend.wantMessage(text)
	})
}

// Resumption and handover need independent messages. A backend that cannot send them gets one offer until a reload,
// whatever the paths of its clients.
func TestBackendWithoutIndependentMessagesIsDialedWithout(t *testing.T) {
	t.Parallel()
	onFramePaths(t, "", func(p framePath) bool { return !isPlainProxy(p) }, func(t *testing.T, r *frameRig) {
		for _, query := range []string{"strict", "terms=permessage-deflate"} {
			r.offers.Store(0)
			for i := range 3 {
				client := r.dial(fmt.Sprint("/", i, "?", query), deflateOffer, "Kz-Session: word")
				for r.nextBackend().deflates { // Skip the connection that the gateway has given up.
				}
				if client.deflates {
					t.Errorf("%s: compression was negotiated", query)
				}
			}
			if n := r.offers.Load(); n != 1 {
				t.Errorf("%s: the backend got %d offers, want 1", query, n)
			}
			r.commit(r.config("", ""))
		}
		if client, _ := r.open("/", deflateOffer); !client.deflates {
			t.Error("a reload has not restored compression")
		}
	})
}

func TestRejectionForAnotherReasonKeepsCompression(t *testing.T) {
	t.Parallel()
	onFramePaths(t, "", nil, func(t *testing.T, r *frameRig) {
		if got := r.status("/?bad", deflateOffer, "Kz-Session: word"); got != http.StatusBadRequest {
			t.Fatalf("got %d, want the backend's 400", got)
		}
		if client, _ := r.open("/", deflateOffer); !client.deflates {
			t.Error("the next client has lost compression")
		}
	})
}

func TestCompressedMessagesAreReplayedToTheClient(t *testing.T) {
	t.Parallel()
	_, compressed := compressedJSON()
	onFramePaths(t, "", hasGrace, func(t *testing.T, r *frameRig) {
		client, backend := r.open("/", deflateOffer)
		backend.sendFrame(compressed)
		client.wantCompressed(compressed)
		client.Close()
		r.commit(r.config("", "<kz:ws.compression>disabled</kz:ws.compression>"))
		client = r.resume(deflateOffer)
		client.want(ws.OpText, r.control('C', "1"))
		if client.wantCompressed(compressed); !client.deflates {
			t.Error("the return has not negotiated compression")
		}

		if got := string(r.resume().next().Payload); !strings.HasPrefix(got, "\uf0ffXword 1006") {
			t.Errorf("a return without compression got %q, want the end of the session", got)
		}
	})
}

func TestHandoverReplaysCompressedMessagesInflated(t *testing.T) {
	t.Parallel()
	text := strings.Repeat("again ", 100)
	compressed := ws.NewTextFrame(wsproto.Deflate(nil, []byte(text)))
	compressed.Header.Rsv = ws.Rsv(true, false, false)
	onFramePaths(t, "", hasHandover, func(_ *testing.T, r *frameRig) {
		client, backend := r.open("/", deflateOffer)
		client.sendFrame(compressed)
		backend.want(ws.OpText, text)
		backend.send(ws.OpClose, closeServiceRestart+"#1")
		backend = r.nextBackend()
		backend.want(ws.OpText, text)
		if !backend.deflates {
			r.t.Fatal("the next backend was not offered compression")
		}
		backend.sendFrame(compressed)
		client.wantCompressed(compressed)
	})
}
