package websocket

import (
	"bytes"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// A client that is behind is nearly always in the middle of a frame. A drain gives it the rest, and then the close code.
func TestDrainWaitsForTheEndOfAFrame(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	route, _ := echoRoute()
	c := upgraded(w, route)
	payload := bytes.Repeat([]byte("x"), 100_000)
	frame := masked(wsproto.OpBinary, true, payload)
	c.Data(frame[:70_000])
	w.CloseSome(1, wsproto.CodeGoingAway)
	w.CloseSome(1, wsproto.CodeGoingAway)
	c.Data(frame[70_000:])
	want := wsproto.AppendClose(wsproto.AppendFrame(nil, wsproto.OpBinary, payload), wsproto.CodeGoingAway, nil)
	if got := c.Take(); !bytes.Equal(got, want) || c.Closed {
		t.Errorf("got %d bytes that end with % x, closed %v", len(got), got[len(got)-4:], c.Closed)
	}
}
