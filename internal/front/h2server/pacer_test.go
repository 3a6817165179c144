package h2server

import (
	"slices"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
)

// tick lets one tick of the loop's clock pass.
func (r *rig) tick() {
	r.loop.Advance(session.Tick)
	r.conn.Handler.Timeout()
	r.hear()
}

func (r *rig) options() *Options { return r.conn.Handler.(*Conn).options }

// abandon sends n requests from the given stream on, resets each at once, and returns the next stream.
func (r *rig) abandon(stream uint32, n int) uint32 {
	for range n {
		r.ask(stream, true, get("/tile")...)
		_ = r.framer.WriteRSTStream(stream, xhttp2.ErrCodeCancel)
		stream += 2
	}
	r.say()
	return stream
}

// However a client abandons its requests, only so many reach their handlers (CVE-2023-44487, CVE-2025-8671).
func TestRapidReset(t *testing.T) {
	for name, abandon := range map[string]func(r *rig, id uint32){
		"reset": func(r *rig, id uint32) {
			r.ask(id, true, get("/")...)
			_ = r.framer.WriteRSTStream(id, xhttp2.ErrCodeCancel)
		},
		"window overflow": func(r *rig, id uint32) {
			r.ask(id, true, get("/")...)
			_ = r.framer.WriteWindowUpdate(id, http2.MaxWindow)
		},
		"data after the end": func(r *rig, id uint32) {
			r.ask(id, true, get("/")...)
			_ = r.framer.WriteData(id, true, []byte("a"))
		},
		"headers after the end": func(r *rig, id uint32) {
			r.ask(id, true, get("/")...)
			r.ask(id, true, "x-a", "b")
		},
		"body of another length": func(r *rig, id uint32) {
			r.ask(id, false, get("/", "content-length", "2")...)
			_ = r.framer.WriteData(id, true, []byte("a"))
		},
		"malformed trailers": func(r *rig, id uint32) {
			r.ask(id, false, get("/")...)
			r.ask(id, true, "X-A", "b")
		},
		"body that the handler rejects": func(r *rig, id uint32) {
			r.ask(id, false, get("/", "content-length", "8")...)
			_ = r.framer.WriteData(id, true, []byte("rejected"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, func(h *served) {
				if len(h.content) > 0 {
					h.Write([]byte("HTTP/1.1 413 Content Too Large\r\nContent-Length: 0\r\n\r\n"))
					h.Close()
				}
			})
			reports := 0
			r.options().OnPaced = func(session.Transport) { reports++ }
			id := uint32(1)
			for _, want := range []int{abandonBurst, abandonBurst + 10} {
				for range abandonBurst + 200 {
					abandon(r, id)
					id += 2
				}
				if r.say(); len(r.opened) != want || reports != 1 {
					t.Fatalf("%d requests reached a handler, with %d reports; want %d and 1", len(r.opened), reports, want)
				}
				r.tick()
			}
			for _, h := range r.opened {
				if h.closed != 1 {
					t.Fatalf("stream %d: its handler got Closed %d times", h.id, h.closed)
				}
			}
		})
	}
}

// A proxy in front has many users on one connection. Those who leave must not delay the others, while a client that mixes
// cheap requests into its resets must still meet a limit.
func TestResponsesPayForAbandonedRequestsUpToACeiling(t *testing.T) {
	const seconds = 20
	for _, c := range []struct{ abandoned, served, wantAbandoned int }{ // in a second, and in all
		{200, 200, 200 * seconds},
		{400, 100, 400 * seconds},
		{2000, 2000, abandonBurst + 500*seconds},
	} {
		r := newRig(t, func(h *served) {
			if string(h.req.Path) == "/" {
				text("ok")(h)
			}
		})
		wasPaced := false
		r.options().OnPaced = func(session.Transport) { wasPaced = true }
		id, ticksPerSecond := uint32(1), int(time.Second/session.Tick)
		for range seconds * ticksPerSecond {
			for range c.served / ticksPerSecond {
				r.ask(id, true, get("/")...)
				id = r.abandon(id+2, c.abandoned/c.served)
			}
			r.tick()
		}
		got := len(slices.DeleteFunc(r.opened, func(h *served) bool { return string(h.req.Path) == "/" }))
		if isAll := c.wantAbandoned == c.abandoned*seconds; got > c.wantAbandoned || isAll && got < c.wantAbandoned || wasPaced == isAll {
			t.Errorf("%+v: %d abandoned requests reached a handler, paced: %v", c, got, wasPaced)
		}
	}
}

// A proxy in front resets a stream for each of its clients that leaves an event stream.
func TestResetsAfterTheResponseBeganAreNotPaced(t *testing.T) {
	r := newRig(t, func(h *served) { h.Write([]byte("HTTP/1.1 200 OK\r\n\r\n")) })
	if r.abandon(1, 3*abandonBurst); len(r.opened) != 3*abandonBurst || r.conn.Closed {
		t.Errorf("%d requests reached a handler, connection closed: %v", len(r.opened), r.conn.Closed)
	}
}

// A map abandons 140 requests a second, each after 300 ms, beside an event stream and a POST every second.
func TestBrowserThatAbandonsRequestsIsSlowedButServed(t *testing.T) {
	const seconds, perTick = 60, 14
	r := newRig(t, func(h *served) {
		switch string(h.req.Path) {
		case "/events":
			h.Write([]byte("HTTP/1.1 200 OK\r\n\r\n"))
		case "/save":
			text(string(h.content))(h)
		}
	})
	r.ask(1, true, get("/events")...)
	id, post := uint32(3), uint32(0)
	var tiles []uint32
	for tick := range seconds * int(time.Second/session.Tick) {
		for range perTick {
			r.ask(id, true, get("/tile")...)
			tiles, id = append(tiles, id), id+2
		}
		for ; len(tiles) > 3*perTick; tiles = tiles[1:] {
			_ = r.framer.WriteRSTStream(tiles[0], xhttp2.ErrCodeCancel)
			_ = r.framer.WritePing(false, [8]byte{})
		}
		switch tick % 10 {
		case 0:
			post, id = id, id+2
			r.ask(post, false, ":method", "POST", ":scheme", "https", ":path", "/save", ":authority", "host")
			_ = r.framer.WriteData(post, true, []byte("saved"))
		case 5:
			r.want(post, "200", "saved")
		}
		r.say()
		r.opened[0].Write([]byte("."))
		r.tick()
	}
	if events := r.answer(1); events.reset || len(events.body) != 10*seconds || len(r.away) > 0 {
		t.Errorf("event stream: %d bytes, reset %v; GOAWAY: %v", len(events.body), events.reset, r.away)
	}
	if got, want := len(r.opened), abandonBurst+(100+1+abandonsPerResponse)*seconds; got < want-100 || got > want+100 {
		t.Errorf("%d requests reached a handler, want about %d", got, want)
	}
}

func TestPacingEndsWithTheAbandoning(t *testing.T) {
	r := newRig(t, func(h *served) {
		if string(h.req.Path) != "/tile" {
			h.Write([]byte("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n"))
			h.Close()
		}
	})
	id := r.abandon(1, abandonBurst)
	for range maxStreams {
		r.ask(id, true, get("/")...)
		id += 2
	}
	r.say()
	r.tick()
	r.want(id-2, "404", "")
	r.ask(id, true, get("/")...)
	r.say()
	r.want(id, "404", "")
}

func TestWaitingRequestsOutlastGOAWAYAndAreRefusedAtAnUpgrade(t *testing.T) {
	for _, isUpgrade := range []bool{false, true} {
		r := newRig(t, func(h *served) {
			if string(h.req.Path) == "/" {
				text("ok")(h)
			}
		})
		id := r.abandon(1, abandonBurst)
		r.ask(id, true, get("/")...)
		r.say()
		if isUpgrade {
			r.worker.Evict()
			if r.hear(); r.answer(id).code != xhttp2.ErrCodeRefusedStream {
				t.Errorf("reset with %v, which does not let the client repeat the request", r.answer(id).code)
			}
			continue
		}
		r.worker.Leave()
		_ = r.framer.WritePing(true, [8]byte(farewell))
		r.say()
		r.tick()
		if r.want(id, "200", "ok"); !r.conn.Closed {
			t.Error("the connection stays open after its last response")
		}
	}
}
