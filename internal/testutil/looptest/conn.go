package looptest

import (
	"bytes"
	"net"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/transport"
)

// A Handler receives the events of a [Conn].
type Handler = transport.Handler

// A Conn is a session.Transport that records what is done with it. The test
// plays its peer and the socket.
type Conn struct {
	transport.Defaults
	Remote    netip.AddrPort
	Dialed    transport.DialInfo // zero for one that was accepted
	Handler   Handler
	Out       bytes.Buffer // what was written
	HighWater int          // bytes in Out above which Congested is true; 0 for none
	Full      bool         // what Congested answers
	Queued    int          // bytes that wait for the peer to make room
	Paused    bool
	Dialling  bool // the test has neither had it connected nor spoken
	Closed    bool
	SaidAll   bool // our direction has ended
	Aborted   bool
	Resets    bool // its close is a reset
}

func (c *Conn) Write(p []byte) {
	c.Out.Write(p)
	c.Full = c.Full || c.HighWater > 0 && c.Out.Len() > c.HighWater
}
func (c *Conn) Send(p []byte)              { c.Write(p) }
func (c *Conn) Lend(p []byte)              { c.Write(p) }
func (c *Conn) Pending() int               { return 0 }
func (c *Conn) Sending() bool              { return c.Queued > 0 }
func (c *Conn) Backlog() (int64, bool)     { return -int64(c.Queued), c.Queued > 0 }
func (c *Conn) Congested() bool            { return c.Full }
func (c *Conn) SetLimit(int)               {}
func (c *Conn) SetHighWater(n int)         { c.HighWater = n }
func (c *Conn) Pause()                     { c.Paused = true }
func (c *Conn) Resume()                    { c.Paused = false }
func (c *Conn) Close()                     { c.Closed = true }
func (c *Conn) CloseWrite() bool           { c.SaidAll = true; return true }
func (c *Conn) CloseFast()                 { c.Closed = true }
func (c *Conn) CloseWithReset()            { c.Resets = c.Resets || !c.Closed }
func (c *Conn) Abort()                     { c.Aborted = true }
func (c *Conn) SetTimeout(time.Duration)   {}
func (c *Conn) SetHandler(h Handler)       { c.Handler = h }
func (c *Conn) RemoteAddr() netip.AddrPort { return c.Remote }

// Connect ends a Dial well, Refuse badly.
func (c *Conn) Connect() {
	c.Dialling = false
	if h, ok := c.Handler.(interface{ Connected() }); ok {
		h.Connected()
	}
}
func (c *Conn) Refuse() { c.Handler.Closed(net.ErrClosed) }

// Says is the peer sending p, Lose its orderly end.
func (c *Conn) Says(p string) { c.Dialling = false; c.Handler.Data([]byte(p)) }
func (c *Conn) Lose()         { c.Handler.EOF(); c.Handler.Closed(nil) }

// Text is what was written.
func (c *Conn) Text() string { return c.Out.String() }

// Drain is the peer taking all that was written.
func (c *Conn) Drain() { c.Full = false; c.Out.Reset(); c.Handler.Drained() }

// Addrs answers addresses as a service asks for those of a back end.
func Addrs(list ...string) func() []netip.AddrPort {
	var out []netip.AddrPort
	for _, s := range list {
		out = append(out, netip.MustParseAddrPort(s))
	}
	return func() []netip.AddrPort { return out }
}
