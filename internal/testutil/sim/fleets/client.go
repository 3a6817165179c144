//go:build linux

package fleets

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// A client plays one visit, and records what it experiences. It sends its name on each connection, and is online from the
// backend's response until that connection ends.
type client struct {
	visit
	f    *fleet
	name string
	rand *rand.Rand // the same sequence in both worlds
	quit *time.Timer

	peer         *member // that has sent the latest bytes
	server       *member // whose backend has responded; nil while the client is offline
	offlineSince time.Duration

	// Of the way to the first response.
	entry       *member // that DNS has named first
	hadRoom     bool    // the entry had no more than its share
	attempts    int
	firstServer *member // nil if the client never got in
	wait        time.Duration
	isRelayed   bool

	// Of the time after it.
	isExposed    bool // its connection passed through an affected member when that fell ill or was killed
	offline      time.Duration
	moves        []time.Duration // when it has come online again
	uselessMoves int             // that have not led to an emptier member, once the cluster has had time to adapt
	lastServer   *member
	isStranded   bool // it was offline when it left
	setbacks     int  // failed attempts, and sessions that an ill member has ended, in the last unnoticedTime
}

func newClient(f *fleet, v visit) *client {
	kind := "visitor"
	if v.isResident {
		kind = "resident"
	} else if v.isRejected {
		kind = rejectedPrefix
	}
	return &client{visit: v, f: f, name: fmt.Sprint(kind, v.id), rand: rand.New(rand.NewPCG(f.Seed, uint64(v.id)+1))}
}

func (c *client) run() {
	ctx, cancel := context.WithCancel(context.Background())
	limit := patience
	if c.isResident {
		limit = c.f.end - c.arrival + time.Millisecond // after the last report
	}
	c.quit = time.AfterFunc(limit, func() {
		c.leave()
		cancel()
	})
	if c.f.Is("client", "library", "in-band") {
		c.runLibrary(ctx)
	} else {
		c.runPlain(ctx)
	}
	<-ctx.Done()
}

func (c *client) onAttempt() {
	if c.firstServer == nil {
		c.attempts++
	}
}

// onResponse takes a message from the backend.
func (c *client) onResponse(message string) {
	name, marker, _ := strings.Cut(message, " ")
	server := c.f.byName[name]
	switch {
	case server == nil || marker != c.name:
		c.f.w.Failf("foreign-data", "%s has received %q", c.name, message)
		return
	case c.server != nil || c.quit == nil:
		return
	case c.firstServer == nil:
		c.firstServer, c.wait, c.isRelayed = server, c.f.now()-c.arrival, server != c.peer
		if !c.isResident {
			c.quit.Reset(c.stay)
		}
	default:
		c.offline += c.f.now() - c.offlineSince
		c.moves = append(c.moves, c.f.now())
		if server.sessions >= c.lastServer.sessions && c.f.now() > c.f.lastChange()+learningTime {
			c.uselessMoves++
		}
	}
	c.server, c.lastServer = server, server
	server.sessions++
}

// onClose notes the end of a connection or of an attempt.
func (c *client) onClose() {
	if c.quit != nil && c.f.now() > c.f.end-unnoticedTime && (c.server == nil || c.server.isIll) {
		c.setbacks++
	}
	if c.server != nil {
		c.server.sessions--
		c.server, c.offlineSince = nil, c.f.now()
	}
}

// leave completes the record.
func (c *client) leave() {
	if c.server == nil && c.firstServer != nil {
		c.offline += c.f.now() - c.offlineSince
	}
	c.isStranded = c.firstServer == nil || c.isResident && c.server == nil && c.f.now()-c.offlineSince > maxOffline
	c.quit = nil
	c.onClose()
}

func (c *client) lookup(_ context.Context, name string) ([]netip.Addr, error) {
	addrs := c.f.records[name]
	if len(addrs) == 0 {
		return nil, fmt.Errorf("lookup %s: no such host", name)
	}
	return slices.Clone(addrs), nil
}

func (c *client) dial(ctx context.Context, network, address string) (net.Conn, error) {
	m := c.f.byAddr[netip.MustParseAddrPort(address).Addr()]
	c.f.dials = append(c.f.dials, c.f.now())
	if c.entry == nil {
		c.entry, c.hadRoom = m, c.f.hasRoom(m)
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &tracedConn{conn, c, m}, nil
}

func (c *client) tlsConfig() *tls.Config {
	config := c.f.w.ClientTLS()
	config.CurvePreferences = []tls.CurveID{tls.CurveP256} // the cheapest in real time
	return config
}

// A tracedConn tells its client which member it reads from.
type tracedConn struct {
	net.Conn
	client *client
	member *member
}

func (c *tracedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.client.peer = c.member
	}
	return n, err
}
