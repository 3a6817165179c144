package explain

import (
	"bytes"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

const continueResponse = "HTTP/1.1 100 Continue\r\n\r\n"

// A dryConn is a connection without a socket, for a dry run. It records what is written to it.
type dryConn struct {
	transport.Defaults
	Remote, Local netip.AddrPort
	Written       []byte
	Aborted       bool
}

// Write implements [session.Transport], as the following methods do.
func (c *dryConn) Write(p []byte)             { c.Written = append(c.Written, p...) }
func (c *dryConn) Send(p []byte)              { c.Write(p) }
func (c *dryConn) Lend(p []byte)              { c.Write(p) }
func (c *dryConn) RemoteAddr() netip.AddrPort { return c.Remote }
func (c *dryConn) LocalAddr() netip.AddrPort  { return c.Local }
func (*dryConn) Pending() int                 { return 0 }
func (*dryConn) SetHighWater(int)             {}
func (*dryConn) SetLimit(int)                 {}
func (*dryConn) SetTimeout(time.Duration)     {}
func (*dryConn) SetHandler(session.Handler)   {}
func (*dryConn) Pause()                       {}
func (*dryConn) Resume()                      {}
func (*dryConn) Close()                       {}
func (*dryConn) CloseFast()                   {}
func (c *dryConn) Abort()                     { c.Aborted = true }

// Congested reports backpressure after a final response, so that the server reads no further request.
func (c *dryConn) Congested() bool {
	response := bytes.TrimPrefix(c.Written, []byte(continueResponse))
	return len(response) > 0 && !bytes.HasPrefix(response, []byte("HTTP/1.1 1"))
}

// Loop and Move are stubs for the methods that a listener requires of its connections.
func (*dryConn) Loop() *engine.Loop        { return nil }
func (*dryConn) Move(*engine.Loop, []byte) {}

// A dryLoop is the [session.Loop] of a dry run. It runs no tasks or timers, and every dial returns the same connection.
type dryLoop struct{ Dialed dryConn }

// Dial implements [session.Loop], as the following methods do.
func (l *dryLoop) Dial(_ session.DialInfo, open func(session.Transport) session.Handler) {
	open(&l.Dialed)
}
func (*dryLoop) Post(func()) bool                           { return true }
func (*dryLoop) Now() time.Time                             { return time.Now() }
func (*dryLoop) RunTime() time.Time                         { return time.Now() }
func (*dryLoop) Tick() uint32                               { return uint32(time.Now().UnixMilli()) }
func (*dryLoop) AfterRealTime(time.Duration, func()) func() { return func() {} }
func (*dryLoop) After(time.Duration, func()) func()         { return func() {} }
