package proxy

import (
	"bytes"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// Large binary frames keep the client's mask until they are forwarded, but not while they wait for the backend.
func TestLargeFramesReachTheBackendIntact(t *testing.T) {
	for name, dialing := range map[string]*session.Dialing{"TCP": nil, "WebSocket": {Host: "b", Target: "/"}} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Options{MaxPending: 1 << 20, Targets: []Target{{Addrs: addrs(backEnd), WebSocket: dialing}}})
			near := new(looptest.Conn)
			websocket.Accept(r.w, near, &session.Route{Service: r.s}, new(session.Upgrade))
			var want []byte
			send := func(sizes ...int) {
				var wire []byte
				for i, size := range sizes {
					mask, payload := [4]byte{1, 2, 3, byte(i)}, bytes.Repeat([]byte("payload"), size)[:size]
					want = append(want, payload...)
					wsproto.Mask(payload, mask, 0)
					wire = append(wsproto.AppendMaskedHeader(wire, wsproto.OpBinary, true, false, int64(size), mask), payload...)
				}
				near.Handler.Data(wire)
			}
			send(20_001)
			far := r.last(1)
			far.Connect()
			if dialing != nil {
				answer := answerOf(t, far)
				far.Out.Reset()
				far.Says(answer)
			}
			send(5, 600, 64<<10, 20_003)
			got := []byte(far.Text())
			if dialing != nil {
				got = payloadsOf(t, got)
			}
			if !bytes.Equal(got, want) {
				t.Errorf("the backend got %d bytes, which differ from the %d that were sent", len(got), len(want))
			}
		})
	}
}

// payloadsOf joins the payloads of masked frames.
func payloadsOf(t *testing.T, wire []byte) (all []byte) {
	t.Helper()
	var decoder wsproto.Decoder
	for len(wire) > 0 {
		var f wsproto.Frame
		n, ok, err := decoder.Next(wire, new(wsproto.Limits), &f)
		if !ok || err != nil {
			t.Fatalf("after %d bytes of payload: ok %v, error %v", len(all), ok, err)
		}
		all, wire = append(all, f.Data...), wire[n:]
	}
	return all
}
