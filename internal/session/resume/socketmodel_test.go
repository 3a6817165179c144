package resume

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// A modelClient follows the protocol over a network that delivers bytes in arbitrary pieces, and loses connections.
type modelClient struct {
	owner  *owner
	socket *Socket
	secret string

	conn    *modelConn
	old     []*modelConn // which the gateway may still read from
	isReady bool         // it may send messages
	attempt int

	outbox      []string // all messages, of which acked are acknowledged and sent have left on this connection
	acked, sent int
	asked       int // for which of them it has sent a Q
	got         []string
	owed        int
	count       int // of got, and the E
	endCode     string
}

type modelConn struct {
	*wire
	up []byte // on its way to the gateway
}

func (c *modelClient) control(letter string, fields ...any) {
	c.conn.up = append(c.conn.up, masked(controlMark+letter+c.secret+" "+strings.TrimSpace(fmt.Sprintln(fields...)))...)
}

func (c *modelClient) flush() {
	for c.isReady && c.sent < len(c.outbox) {
		cost := 0
		for _, m := range c.outbox[c.acked : c.sent+1] {
			cost += messageOverhead + len(m)
		}
		if c.sent > c.acked && cost > testWindow {
			if c.asked != c.sent {
				c.asked = c.sent
				c.control("Q", c.count)
			}
			return
		}
		c.conn.up = append(c.conn.up, masked(c.outbox[c.sent])...)
		c.sent++
	}
}

func (c *modelClient) receive(m string) {
	text, isControl := strings.CutPrefix(m, controlMark)
	if !isControl {
		c.got, c.count = append(c.got, m), c.count+1
		if c.owed += messageOverhead + len(m); c.owed >= testWindow/4 {
			c.owed = 0
			c.control("A", c.count)
		}
		return
	}
	fields := strings.Fields(text)
	switch text[0] {
	case letterPrompt:
		c.control("C", c.attempt, c.count)
	case letterContinue:
		c.acked, _ = strconv.Atoi(fields[1])
		c.sent, c.isReady, c.asked = c.acked, true, -1
	case letterAck:
		c.acked, _ = strconv.Atoi(fields[1])
	case letterEnd:
		c.count, c.endCode = c.count+1, fields[1]
		c.control("A", c.count)
	default:
		c.owner.t.Fatalf("the client got %q", m)
	}
	c.flush()
}

func (c *modelClient) reconnect() {
	c.old = append(c.old, c.conn)
	c.conn, c.isReady, c.owed = &modelConn{wire: newWire()}, false, 0
	c.attempt++
	c.socket.Reattach(c.conn.Conn, c.owner.route, &Request{Word: []byte("w")}, &session.Upgrade{})
}

func (m *modelConn) deliver(n int) {
	if n = min(n, len(m.up)); n > 0 && !m.isCut && !m.Paused {
		p := m.up[:n]
		m.up = m.up[n:]
		m.Handler.Data(p)
	}
}

func (c *modelClient) read(n int) {
	for _, m := range c.conn.read(n) {
		c.receive(m)
	}
}

// upgrade keeps the present connection if it is the link.
func (c *modelClient) upgrade() {
	o, link := c.owner, c.socket.Connection()
	kept := o.upgrade(func(about *session.Snapshot, p session.Passage) {
		o.RestoreSocket(about.What.(*SocketSnapshot), about, o.route, o.options, p)
	})
	c.socket, c.old = o.Find(c.socket.id()).(*Socket), nil
	if link == session.Transport(c.conn.Conn) {
		kept[0].Out.Write(c.conn.Out.Bytes())
		c.conn.Conn = kept[0]
	} else {
		c.conn.isCut = true
		c.reconnect()
	}
}

func TestEachMessageArrivesOnceAndInOrderUnderRandomCuts(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runSocketModel(t, rand.New(rand.NewPCG(seed, 1))) })
	}
}

func runSocketModel(t *testing.T, r *rand.Rand) {
	o := newOwner(t)
	p := o.begin()
	c := &modelClient{owner: o, socket: p.socket, secret: p.secret, conn: &modelConn{wire: p.wire}, isReady: true, asked: -1}
	message := func(number, most int) string {
		return strconv.Itoa(number) + strings.Repeat("x", r.IntN(1+most>>r.IntN(12)))
	}
	var sent []string
	var rest string // of the backend's last message
	backendWrites := func() {
		op := wsproto.OpContinuation
		if rest == "" {
			op, rest = wsproto.OpText, message(len(sent), testWindow/2)
			sent = append(sent, rest)
		}
		n := max(len(rest)>>r.IntN(2), 1)
		o.service.send(wsproto.Frame{Op: op, Fin: n == len(rest), Len: int64(n), Data: []byte(rest[:n])})
		rest = rest[n:]
	}
	for range 1000 {
		switch n := r.IntN(100); {
		case n < 15:
			c.outbox = append(c.outbox, message(len(c.outbox), 20*testWindow))
			c.flush()
		case n < 35 && !o.service.isPaused:
			backendWrites()
		case n < 60:
			c.conn.deliver(1 << r.IntN(18))
		case n < 85:
			c.read(1 << r.IntN(14))
		case n < 87:
			c.socket.Pause()
		case n < 91:
			c.socket.Resume()
		case n < 93:
			c.reconnect()
		case n < 97 && len(c.old) > 0: // late data, or the end of a connection that the client has given up
			if old := c.old[r.IntN(len(c.old))]; r.IntN(2) == 0 {
				old.deliver(1 << r.IntN(18))
			} else {
				old.cut()
			}
		case n == 97:
			c.upgrade()
		default:
			o.loop.Settle()
		}
		if kept := c.socket.out.Len(); kept > 2*testWindow {
			t.Fatalf("%d bytes are kept for the client", kept)
		}
	}
	settle := func(done func() bool) {
		for range 5000 { // no timer fires: nobody may have to wait for one
			if done() {
				return
			}
			c.conn.deliver(1 << 20)
			c.read(1 << 20)
			o.loop.Settle()
			if rest != "" && !o.service.isPaused {
				backendWrites()
			}
		}
		t.Fatalf("stuck: the backend has %d of %d messages, the client %d of %d", len(o.service.got), len(c.outbox), len(c.got), len(sent))
	}
	c.socket.Resume()
	settle(func() bool { return len(o.service.got) >= len(c.outbox) && rest == "" })
	c.socket.Close(4000, "")
	if r.IntN(2) == 0 {
		c.reconnect()
	}
	settle(func() bool { return o.Len() == 0 })
	if !slices.Equal(c.got, sent) || !slices.Equal(o.service.got, c.outbox) || c.endCode != "4000" {
		t.Errorf(integrity.Marker+"the backend has %d of %d messages, the client %d of %d and the code %q", len(o.service.got), len(c.outbox), len(c.got), len(sent), c.endCode)
	}
	o.loop.Advance(time.Minute)
	o.wantNothingLeft()
}

func FuzzControlMessages(f *testing.F) {
	for _, seed := range []string{"~A$ 1", "~Q$ 0", "~E$ 1000 bye", "~C$ 1 0", "~A$ 99999999999999999999", "~E$ 1"} {
		f.Add(seed, seed)
	}
	f.Fuzz(func(t *testing.T, first, second string) {
		o := newOwner(t)
		p := o.begin()
		o.service.say("one", "two")
		p.send(first)
		back := p.back()
		back.send(second, first)
		p.cut()
		back.cut()
		o.wantNothingLeft()
	})
}
