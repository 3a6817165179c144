package dial

import "github.com/kzfast/kzfast/internal/session"

// An ender has the methods of a socket, and of TLS, that [session.Transport] leaves optional.
type ender interface {
	CloseWrite()
	HasEOF() bool
}

// CloseWrite ends our direction with a close_notify. It is for a connection that is established.
func (o *OverTLS) CloseWrite() { o.Transport.(ender).CloseWrite() }

// HasEOF reports whether the peer has ended its direction.
func (o *OverTLS) HasEOF() bool { return o.Transport.(ender).HasEOF() }

// Sending is for [session.Sending].
func (o *OverTLS) Sending() bool { return session.Sending(o.Transport) }
