package front

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/kaazing/emulation"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// An unruly service does anything at any time to any of its conversations, from within
// whatever it is told.
type unruly struct {
	session.Terminal
	t      *testing.T
	r      *rand.Rand
	open   []session.Channel
	ended  int
	opened int
	depth  int
}

func (u *unruly) Open(ch session.Channel, _ *session.Request) session.Receiver {
	u.opened++
	u.open = append(u.open, ch)
	u.act()
	if u.r.IntN(20) == 0 {
		u.forget(ch)
		ch.Close(wsproto.CodeNormal, "")
		return nil
	}
	return u
}

func (u *unruly) forget(ch session.Channel) {
	i := slices.Index(u.open, ch)
	if i < 0 {
		u.t.Error("told of a conversation that is over")
		return
	}
	u.open = slices.Delete(u.open, i, i+1)
	u.ended++
}

func (u *unruly) known(ch session.Channel) {
	if !slices.Contains(u.open, ch) {
		u.t.Error("told of a conversation that is over")
	}
}

func (u *unruly) Frame(ch session.Channel, f *wsproto.Frame) {
	u.known(ch)
	if u.r.IntN(2) == 0 {
		ch.SendFrame(f)
	}
	u.act()
}

func (u *unruly) Drained(ch session.Channel) { u.known(ch); u.act() }

func (u *unruly) Closed(ch session.Channel, _ wsproto.Code, _ []byte) {
	u.forget(ch)
	u.act()
}

func (u *unruly) act() {
	if u.depth > 3 {
		return
	}
	u.depth++
	defer func() { u.depth-- }()
	for range u.r.IntN(3) {
		if len(u.open) == 0 {
			return
		}
		ch := u.open[u.r.IntN(len(u.open))]
		switch u.r.IntN(14) {
		case 12:
			ch.SendFrame(&wsproto.Frame{Op: wsproto.OpText, Len: 3, Data: []byte("abc")})
			ch.SendFrame(&wsproto.Frame{Op: wsproto.OpContinuation, Fin: true, Len: 3, Data: []byte("abc")})
		case 13:
			if ch.Congested() {
				ch.SetHighWater(u.r.IntN(2) * 1000)
			}
		case 0, 1, 2:
			ch.SendFrame(text(strings.Repeat("m", u.r.IntN(300))))
		case 3:
			ch.SendFrame(text(strings.Repeat("M", 40<<10)))
		case 4:
			m := &session.Shared{}
			m.Add(wsproto.OpText, []byte("shared"))
			ch.SendShared(m)
		case 5, 6:
			ch.Pause()
		case 7, 8, 9:
			ch.Resume()
		case 10:
			ch.Close(wsproto.CodeGoingAway, "")
		case 11:
			ch.Abort()
		}
	}
}

// A wire is a tape with a client that can do anything.
type wire struct {
	tape
	l       *stillLoop
	ending  bool
	gone    bool
	waiting []byte // not delivered while paused
}

func (c *wire) Write(p []byte) {
	if !c.ending {
		c.tape.Write(p)
	}
}
func (c *wire) Send(p []byte) { c.Write(p) }
func (c *wire) Lend(p []byte) { c.Write(p) }
func (c *wire) end() {
	if !c.ending {
		c.ending, c.paused, c.timeout = true, false, 0
		c.l.Post(c.close)
	}
}
func (c *wire) Close()     { c.end() }
func (c *wire) CloseFast() { c.end() }
func (c *wire) Abort()     { c.end() }
func (c *wire) SetTimeout(d time.Duration) {
	if !c.ending {
		c.timeout = d
	}
}
func (c *wire) close() {
	if !c.gone {
		c.gone, c.ending = true, true
		c.handler.Closed(nil)
	}
}

func (c *wire) data(p []byte) {
	c.waiting = append(c.waiting, p...)
	if !c.ending && !c.paused && len(c.waiting) > 0 {
		p, c.waiting = c.waiting, nil
		c.handler.Data(p)
	}
}

// TestUnrulyService: whatever service and clients do to each other, each conversation ends
// once, and nothing is left of it.
//
//ci:sequential
func TestUnrulyService(t *testing.T) {
	testkit.Slow(t)
	seeds := uint64(100)
	for seed := range seeds {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { playUnruly(t, seed) }) {
			return
		}
	}
}

func playUnruly(t *testing.T, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 1))
	l := &stillLoop{now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	w := NewWorker(l, 0, &Options{Logger: slog.New(slog.DiscardHandler), Extension: NewKaazing})
	w.Streams.MaxWaiting = 2 + r.IntN(20)
	u := &unruly{t: t, r: r}
	echo, _ := echoRoute()
	events, _ := eventsRoute()
	echo.Service, events.Service = u, u
	echo.Options.Inactivity = time.Duration(r.IntN(2)*10) * time.Second
	echo.Compression = true
	var wires []*wire
	dial := func(route *Route, in string) *wire {
		p := &Port{}
		p.Routes.Store(&Routes{Router: oneRoute{route}})
		c := &wire{l: l}
		c.handler = w.Open(c, p)
		wires = append(wires, c)
		cut := r.IntN(len(in) + 1)
		c.data([]byte(in[:cut]))
		c.data([]byte(in[cut:]))
		return c
	}
	type urls struct{ up, down string }
	var sessions []urls
	for range 500 {
		switch r.IntN(12) {
		case 0:
			dial(echo, upgradeHead+string(masked(wsproto.OpText, true, []byte("early"))))
		case 1:
			in := wsxHead + string(masked(wsproto.OpText, true, []byte(innerPingPong))) + string(masked(wsproto.OpText, true, []byte("early")))
			dial(echo, in[:len(in)-r.IntN(2)*r.IntN(200)])
		case 2:
			c := dial(echo, "GET /echo/;e/cb HTTP/1.1\r\n"+host+"X-Sequence-No: 0\r\n\r\n")
			if _, body, ok := strings.Cut(c.text(), "\r\n\r\n"); ok && strings.Contains(c.text(), " 201 ") {
				up, down, _ := strings.Cut(strings.ReplaceAll(body, "http://localhost:8001", ""), "\n")
				sessions = append(sessions, urls{up, strings.TrimSpace(down)})
			}
		case 3:
			target := "/sse"
			for id := range eventStreams(w) {
				if r.IntN(3) == 0 {
					target += ";s/" + string(id[:])
					break
				}
			}
			dial(events, "GET "+target+"?.ki="+[]string{"p", ""}[r.IntN(2)]+" HTTP/1.1\r\n"+host+"\r\n")
		case 4, 5, 6:
			if len(sessions) > 0 {
				s := sessions[r.IntN(len(sessions))]
				var e *emulation.WebSocket
				for id, x := range emulatedSockets(w) {
					if strings.Contains(s.up, string(id[:])) {
						e = x
					}
				}
				if e == nil {
					break
				}
				if r.IntN(2) == 0 {
					body := wse.AppendReconnect(wse.AppendMessage(nil, wse.Binary, true, []byte(strings.Repeat("u", r.IntN(200)))))
					if r.IntN(10) == 0 {
						body = []byte(closing + reconnect)
					}
					dial(echo, fmt.Sprintf("POST %s HTTP/1.1\r\n%sX-Sequence-No: %d\r\nContent-Length: %d\r\n\r\n%s", s.up, host, nextSequence(e, "upSeq"), len(body), body))
				} else {
					query := []string{"", "?.ki=p", "?.kb=1", "?.kf=100", "?.kb=1&.kbp=512"}[r.IntN(5)]
					dial(echo, fmt.Sprintf("GET %s%s HTTP/1.1\r\n%sX-Sequence-No: %d\r\n\r\nGET /x HTTP/1.1\r\n", s.down, query, host, nextSequence(e, "downSeq")))
				}
			}
		case 7:
			l.advance(time.Duration(r.IntN(4000)) * time.Millisecond)
		default:
			if len(wires) == 0 {
				break
			}
			c := wires[r.IntN(len(wires))]
			switch op := r.IntN(9); {
			case c.gone:
			case op == 0:
				c.close()
			case c.ending:
			case op == 1 && !c.paused:
				c.handler.EOF()
			case op == 2 && c.timeout > 0:
				l.now = l.now.Add(c.timeout)
				c.timeout = 0
				c.handler.Timeout()
			case op == 3 || op == 7:
				c.over = true
			case (op == 4 || op == 8) && c.over:
				c.over = false
				c.handler.Drained()
			default:
				op := []wsproto.Opcode{wsproto.OpText, wsproto.OpText, wsproto.OpBinary, wsproto.OpPing, wsproto.OpClose}[r.IntN(5)]
				in := masked(op, true, []byte("\x03\xe8hello")[:2*r.IntN(2)])
				c.data(in[:r.IntN(len(in)+1)])
				if r.IntN(4) > 0 {
					c.data(masked(wsproto.OpBinary, true, []byte("hello")))
				}
			}
		}
		if r.IntN(3) == 0 {
			l.settle()
		}
	}
	for _, c := range wires {
		c.close()
	}
	l.settle()
	for range 5 {
		l.advance(2 * detachTimeout)
	}
	l.settle()
	if w.Count() != 0 || echo.Sessions() != 0 || events.Sessions() != 0 || len(u.open) != 0 || u.ended != u.opened {
		t.Errorf("%d listed, routes count %d and %d; service knows %d, %d of %d ended", w.Count(), echo.Sessions(), events.Sessions(), len(u.open), u.ended, u.opened)
	}
	if n := countsOf(w); n != (tableCounts{scratch: n.scratch}) {
		t.Errorf("left: %+v", n)
	}
}
