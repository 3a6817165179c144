package load

import (
	"crypto/tls"
	"net"
	"time"
)

// A flood is strangers that take a server's time and places: of six, four begin a TLS
// handshake and fall silent, one sends what is no TLS, one sends nothing. Each comes
// once a second, and again only after the server has hung up.
type flood struct {
	g     *generator
	conns []*conn
	first [][]byte // what each of six sends
	start time.Time
	tried int

	answered int64 // with a ServerHello
}

// startFlood lets n strangers come, the first round of them within a second.
func (g *generator) startFlood(n int) *flood {
	hello := g.hello()
	f := &flood{g: g, start: time.Now(), first: [][]byte{hello, hello, []byte("Lorem ipsum dolor sit amet"), hello, hello, nil}}
	for range n {
		c := g.add(f)
		c.config = nil // no handshake of its own
		f.conns = append(f.conns, c)
	}
	return f
}

// turn dials whoever is due and away.
func (f *flood) turn(now time.Time) error {
	for due := int(now.Sub(f.start).Seconds() * float64(len(f.conns))); f.tried < due; f.tried++ {
		i := f.tried % len(f.conns)
		if c := f.conns[i]; c.fd < 0 {
			if err := f.g.dial(c, f.g.to.door(i), f.first[i%len(f.first)]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *flood) data(c *conn, p []byte) error {
	const handshakeRecord, serverHello = 22, 2
	if !c.open && len(p) > 5 && p[0] == handshakeRecord && p[5] == serverHello {
		f.answered++
	}
	c.open = true
	return nil
}

func (f *flood) gone(*conn, error) error { return nil }

// hello is the first message of a TLS handshake.
func (g *generator) hello() []byte {
	var r recorder
	_ = tls.Client(&r, g.config).Handshake() // ends when it awaits the answer
	return r.sent
}

// A recorder keeps what is written and has nothing to read.
type recorder struct {
	net.Conn
	sent []byte
}

func (r *recorder) Read([]byte) (int, error) { return 0, net.ErrClosed }

func (r *recorder) Write(p []byte) (int, error) {
	r.sent = append(r.sent, p...)
	return len(p), nil
}
