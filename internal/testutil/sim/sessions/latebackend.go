//go:build linux

package sessions

import (
	"bufio"
	"errors"
	"net"
	"os"
	"time"
)

const (
	// redialTime outlasts the start of an upgrade's new process.
	redialTime = 100 * time.Millisecond
	// backendDelay is how long a late backend is out of reach, or leaves a handshake waiting. A lost SYN is repeated after a second.
	backendDelay = 900 * time.Millisecond
)

// delaysBackend reports whether the backend is connected about a second after the client.
func (p *plan) delaysBackend() bool { return p.Is("begins", "lost-syn", "slow-handshake") }

// delayBackend holds up the next connection to the backend.
func (f *performance) delayBackend(w *wire) {
	switch f.Get("begins") {
	case "lost-syn":
		w.host.Unplug()
		time.AfterFunc(backendDelay, w.host.Plug)
	case "slow-handshake":
		w.acceptsAt = time.Now().Add(backendDelay)
	}
}

// awaitSession returns the backend's link. An upgrade gives up a connection that is still being opened and dials again.
func (f *performance) awaitSession(s *server) link {
	l := <-s.links
	if !f.delaysBackend() || !f.Is("event", "upgrade") {
		return l
	}
	time.Sleep(redialTime)
	for len(s.links) > 0 {
		other := <-s.links
		if isAbandoned(l) {
			l, other = other, l
		}
		go other.finish()
	}
	return l
}

// isAbandoned reports whether the gateway has ended a connection without sending anything on it.
func isAbandoned(l link) bool {
	switch l := l.(type) {
	case *webSocket:
		return isAtEnd(l.conn, l.in)
	case *byteStream:
		return isAtEnd(l.conn, l.in.(*bufio.Reader))
	default: // it has brought a request
		return false
	}
}

func isAtEnd(conn net.Conn, in *bufio.Reader) bool {
	conn.SetReadDeadline(time.Now().Add(time.Millisecond))
	defer conn.SetReadDeadline(time.Time{})
	_, err := in.Peek(1)
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}
