package h2client

import (
	"bytes"
	"io"
	"net/http/httputil"
	"testing"
	"testing/synctest"
	"time"

	x "golang.org/x/net/http2"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const roundTrip = 50 * time.Millisecond

// A download is a call to a distant server that obeys flow control. Its test runs in a synctest bubble.
type download struct {
	*rig
	stream uint32
	credit int // bytes that the server may send
	sent   int
}

func newDownload(t *testing.T) *download {
	t.Helper()
	r := newSilentRig(t)
	r.dialed = time.Now()
	time.Sleep(2 * roundTrip)
	r.server.WriteSettings()
	r.wantEvents("connected")
	r.wantFrames("SETTINGS", "WINDOW_UPDATE 0 2147418112", "SETTINGS")
	r.write(callHead)
	r.wantFrames("HEADERS 1 :method=POST :scheme=http :path=/a.B/C :authority=backend te=trailers")
	r.headers(1, false, ":status", "200")
	r.wantText(responseHead)
	return &download{rig: r, stream: 1, credit: streamWindow}
}

// fill has the server send all that it may. Each frame has other bytes than the one before.
func (d *download) fill() {
	for d.credit > 0 {
		n := min(d.credit, http2.MinFrame)
		d.server.WriteData(d.stream, false, bytes.Repeat([]byte{byte(d.sent / http2.MinFrame)}, n))
		d.flush()
		d.credit, d.sent = d.credit-n, d.sent+n
	}
}

// run has the server fill its window once in each interval, and returns the size of the window afterwards.
func (d *download) run(rounds int, interval time.Duration) int {
	for range rounds {
		d.Pause()
		d.fill()
		time.Sleep(interval)
		d.Resume()
		d.flush()
		for d.socket.Out.Len() > 0 {
			d.credit += int(testkit.Must(d.server.ReadFrame()).(*x.WindowUpdateFrame).Increment)
		}
		d.handler.text.Reset()
	}
	d.sent = 0
	return d.credit
}

func TestWindowFollowsTheHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDownload(t)
		for _, tt := range []struct {
			rounds   int
			interval time.Duration
			want     int
		}{
			{3, time.Second, streamWindow},
			{2, roundTrip, 4 * streamWindow},
			{2, 8 * roundTrip, 4 * streamWindow},
			{4, roundTrip, maxStreamWindow},
			{1, time.Second, maxStreamWindow / 2},
			{5, time.Second, streamWindow},
		} {
			if got := d.run(tt.rounds, tt.interval); got != tt.want {
				t.Fatalf("after %d rounds of %v, the window is %d, want %d", tt.rounds, tt.interval, got, tt.want)
			}
		}
	})
}

func TestNextLargeResponseContinuesWithTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDownload(t)
		grown := d.run(4, roundTrip)
		d.EndCall()
		d.wantFrames("RST_STREAM 1 CANCEL")
		d.stream, d.credit = 3, streamWindow
		d.write(callHead)
		d.wantFrames("HEADERS 3 :method=POST :scheme=http :path=/a.B/C :authority=backend te=trailers")
		d.headers(3, false, ":status", "200")
		if d.wantText(responseHead); d.o.Scratch.growth != 0 {
			t.Errorf("a response without a body takes %d bytes of the budget", d.o.Scratch.growth)
		}
		if got := d.run(1, roundTrip); got != grown || grown <= streamWindow {
			t.Errorf("the window is %d after one round trip, and was %d in the previous call", got, grown)
		}
	})
}

func TestWindowsGrowWithinABudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const others = maxGrowth - 1000
		for name, end := range map[string]func(*download){
			"canceled": func(d *download) { d.EndCall() },
			"aborted":  func(d *download) { d.Abort() },
			"lost":     func(d *download) { d.socket.Lose() },
		} {
			d := newDownload(t)
			d.o.Scratch.growth = others
			if got := d.run(4, roundTrip); got != streamWindow+1000 {
				t.Errorf("the window is %d, want %d", got, streamWindow+1000)
			}
			if end(d); d.o.Scratch.growth != others {
				t.Errorf("a call that was %s keeps %d bytes of the budget", name, d.o.Scratch.growth-others)
			}
		}
	})
}

func TestPingsAreAcknowledgedBehindAStalledHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDownload(t)
		d.run(3, roundTrip)
		d.Pause()
		d.fill()
		d.server.WritePing(false, [8]byte{7})
		if d.wantText(""); d.socket.Paused {
			t.Fatal("the socket is paused")
		}
		d.loop.Advance(session.Tick)
		d.wantFrames("PING 7 true")
		if !d.EndCall() {
			t.Error("the connection is not reusable")
		}
		d.wantFrames("RST_STREAM 1 CANCEL")
	})
}

func TestWaitingResponseIsDeliveredInPieces(t *testing.T) {
	for name, isLost := range map[string]bool{"the connection stays": false, "the connection ends": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newDownload(t)
				d.run(3, roundTrip)
				d.handler.onData = d.Pause
				d.fill()
				d.headers(1, true, "grpc-status", "0")
				d.server.WriteRSTStream(1, x.ErrCodeNo)
				for i := 1; d.call.text != nil; i++ {
					d.Resume()
					if d.flush(); d.handler.text.Len() > i*maxPiece+http2.MinFrame+maxTail {
						t.Fatalf("the handler has got %d bytes in %d turns", d.handler.text.Len(), i)
					}
					if isLost {
						d.socket.Lose()
					}
				}
				got := testkit.Must(io.ReadAll(httputil.NewChunkedReader(&d.handler.text)))
				if len(got) != d.sent {
					t.Fatalf("got %d of %d bytes", len(got), d.sent)
				}
				for i := 0; i < len(got); i += 1000 {
					if got[i] != byte(i/http2.MinFrame) {
						t.Fatalf("byte %d is wrong", i)
					}
				}
			})
		})
	}
}

func TestHandlerBeginsTheNextCallBetweenTwoPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDownload(t)
		d.Pause()
		d.fill()
		d.handler.onData = func() {
			d.EndCall()
			d.write(callHead)
		}
		d.Resume()
		if d.flush(); d.handler.text.Len() != maxPiece || d.call.text != nil {
			t.Errorf("the handler has got %d bytes, want %d and no more", d.handler.text.Len(), maxPiece)
		}
	})
}
