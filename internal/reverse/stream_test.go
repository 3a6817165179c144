package reverse

import (
	"bytes"
	"testing"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

type nopSide struct{}

func (nopSide) handleFrame(frame) error { return nil }
func (nopSide) stateChanged()           {}
func (nopSide) linkClosed(error)        {}

// A lateReader tells what it has read when its conn ends, or how that has failed.
type lateReader struct {
	session.Ignore
	read   string
	result chan string
}

func (r *lateReader) Data(p []byte) { r.read += string(p) }
func (r *lateReader) EOF()          { r.result <- r.read }
func (r *lateReader) Closed(error)  { r.result <- "reset" }

// A slow client gets a response that had arrived whole when the tunnel ended, and a reset for one that had not.
func TestStreamThatHasArrivedOutlastsItsLink(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		paused bool // otherwise only the EOF is still to be delivered
		last   frameType
		want   string
	}{{true, typeCloseWrite, "response"}, {false, typeCloseWrite, "response"}, {true, typeWindowUpdate, "reset"}} {
		e, _ := newEngine(t, 1)
		l, r := e.Loop(0), &lateReader{result: make(chan string, 2)}
		l.Post(func() {
			var k link
			sh := newShard(l, 0)
			k.init("link", &sh, nopSide{})
			s := k.newStream(1, new(Name))
			s.conn = l.Carry(s)
			s.conn.Accept(engine.PipeAddr("office"), func(c *engine.Conn) engine.Handler {
				if tt.paused {
					c.Pause()
					l.Post(c.Resume)
				}
				return r
			})
			_ = s.handleFrame(frame{typ: typeData, payload: []byte("response")})
			_ = s.handleFrame(frame{typ: tt.last})
			k.close(errBye)
		})
		testkit.Eventually(t, "the end of the conn", func() bool { return len(r.result) > 0 })
		if got := <-r.result; got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestStopResetsAStreamWithQueuedOutput(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*engine.Conn){
		"Close": (*engine.Conn).Close, "CloseWithReset": (*engine.Conn).CloseWithReset, "CloseWrite": func(c *engine.Conn) { c.CloseWrite() },
	} {
		e, _ := newEngine(t, 1)
		var k link // which is disconnected, and so takes no data
		onLoop(t, e.Loop(0), func() {
			k.init("link", new(newShard(e.Loop(0), 0)), nopSide{})
			_, conn := pausedStream(&k, 1)
			conn.Write([]byte("response"))
			end(conn)
		})
		if err := e.Stop(t.Context()); err != nil || !bytes.Equal(k.replay.buf, frame{typ: typeReset, stream: 1}.append(nil)) {
			t.Errorf("%s: got the frames %x, %v; want only a reset", name, k.replay.buf, err)
		}
	}
}
