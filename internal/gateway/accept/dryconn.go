package accept

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// A DryConn is a connection without a socket, for a dry run. It keeps what is written to it.
type DryConn struct {
	transport.Defaults
	Remote, Local netip.AddrPort
	Written       []byte
}

// Write implements [session.Transport], as the following methods do.
func (c *DryConn) Write(p []byte)             { c.Written = append(c.Written, p...) }
func (c *DryConn) Send(p []byte)              { c.Write(p) }
func (c *DryConn) Lend(p []byte)              { c.Write(p) }
func (c *DryConn) RemoteAddr() netip.AddrPort { return c.Remote }
func (c *DryConn) LocalAddr() netip.AddrPort  { return c.Local }
func (*DryConn) Pending() int                 { return 0 }
func (*DryConn) Over() bool                   { return false }
func (*DryConn) SetHighWater(int)             {}
func (*DryConn) SetLimit(int)                 {}
func (*DryConn) SetTimeout(time.Duration)     {}
func (*DryConn) SetHandler(session.Handler)   {}
func (*DryConn) Pause()                       {}
func (*DryConn) Resume()                      {}
func (*DryConn) Close()                       {}
func (*DryConn) CloseFast()                   {}
func (*DryConn) Abort()                       {}
func (*DryConn) Loop() *engine.Loop           { return nil }
func (*DryConn) Move(*engine.Loop, []byte)    {}

var _ accepted = (*DryConn)(nil)

// A DryLoop is the [session.Loop] of a dry run. It runs nothing, and every dial gives the same connection.
type DryLoop struct{ Dialed DryConn }

// Dial implements [session.Loop], as the following methods do.
func (l *DryLoop) Dial(_ session.DialInfo, open func(session.Transport) session.Handler) {
	open(&l.Dialed)
}
func (*DryLoop) Post(func()) bool                   { return true }
func (*DryLoop) Now() time.Time                     { return time.Now() }
func (*DryLoop) After(time.Duration, func()) func() { return func() {} }
