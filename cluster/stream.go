package cluster

import (
	"io"
	"net"
	"sync/atomic"
	"time"
)

// A stream is one connection on the cluster port.
type stream struct {
	net.Conn
	mux      *mux
	stranger string // address it counts against, "" = none
	member   string // address for which it counts in mux.linked, "" = none
	excess   bool   // it counts against maxBurst

	gossip bool // memberlist reads it; written with the lock of mux

	opening atomic.Bool // accepted, and perhaps a call, from which the admin server has not read yet

	// Touched by its reader only.
	measured bool
	front    []byte // read and not yet given to memberlist
	left     int    // bytes that may still come
}

// forGossip gives s to memberlist.
func (s *stream) forGossip() {
	s.mux.mu.Lock()
	defer s.mux.mu.Unlock()
	s.gossip = true
}

// receive reads and counts.
func (s *stream) receive(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	s.mux.tcpIn.add(0, n)
	return n, err
}

// Write implements [net.Conn].
func (s *stream) Write(p []byte) (int, error) {
	n, err := s.Conn.Write(p)
	s.mux.tcpOut.add(0, n)
	return n, err
}

// Read gives memberlist its bytes. Too long a stream ends like a cut one.
func (s *stream) Read(p []byte) (int, error) {
	if !s.gossip {
		return s.receive(p)
	}
	if !s.measured {
		if err := s.measure(); err != nil {
			return 0, err
		}
		s.measured = true
	}
	if len(s.front) > 0 {
		n := copy(p, s.front)
		s.front = s.front[n:]
		return n, nil
	}
	if s.left == 0 && len(p) > 0 {
		return 0, io.ErrUnexpectedEOF
	}
	n, err := s.receive(p[:min(len(p), s.left)])
	s.left -= n
	return n, err
}

// measure reads until the stream has said how long it is, and waits for its turn
// when that is much.
func (s *stream) measure() error {
	b := make([]byte, maxOpening)
	n := copy(b, s.front)
	for {
		total, err := announced(b[:n])
		if err == nil {
			s.front, s.left = b[:n], max(0, total-n)
			return s.wait(total)
		}
		if err != errShort || n == len(b) {
			return err
		}
		more, err := s.receive(b[n:])
		if n += more; more == 0 && err != nil {
			if n > 0 && err == io.EOF {
				return io.ErrUnexpectedEOF // memberlist takes EOF for a stream without a label
			}
			return err
		}
	}
}

// wait returns when size bytes of s may be read.
func (s *stream) wait(size int) error {
	if size <= smallBytes {
		return nil
	}
	m, from := s.mux, host(s.RemoteAddr())
	limit := time.After(peekTimeout)
	for {
		m.mu.Lock()
		free := len(m.large) < maxLarge && m.large[from] == nil
		if free {
			m.large[from] = s
		}
		ended := m.ended
		m.mu.Unlock()
		if free {
			return nil
		}
		select {
		case <-ended:
		case <-limit:
			return errBusy
		case <-m.done:
			return errShutdown
		}
	}
}

// outlive keeps s open until the other end closes it.
func (s *stream) outlive() {
	_, _ = io.Copy(io.Discard, s)
	s.Close()
}

// trust takes s, which has proved to be a member's, out of the bounds for
// strangers, and makes it the first connection to end when the process is killed.
// Only the goroutine that reads s may call it.
func (s *stream) trust() {
	s.mux.mu.Lock()
	defer s.mux.mu.Unlock()
	if _, open := s.mux.open[s]; open {
		s.release()
		if s.mux.encrypted && s.member == "" {
			s.member = host(s.RemoteAddr())
			s.mux.linked[s.member]++
		}
		s.Conn = closedFirst(s.Conn)
	}
}

// known takes s out of the bounds for strangers.
func (s *stream) known() {
	s.mux.mu.Lock()
	defer s.mux.mu.Unlock()
	s.release()
}

// Close closes the connection; more than once is allowed.
func (s *stream) Close() error {
	m := s.mux
	m.mu.Lock()
	if _, open := m.open[s]; open && s.excess {
		m.burst--
	} else if open && s.member != "" {
		if m.linked[s.member]--; m.linked[s.member] == 0 {
			delete(m.linked, s.member)
		}
	}
	delete(m.open, s)
	s.release()
	if from := host(s.RemoteAddr()); m.large[from] == s {
		delete(m.large, from)
		close(m.ended)
		m.ended = make(chan struct{})
	}
	m.mu.Unlock()
	return s.Conn.Close()
}

// release gives back a stranger's place. The caller holds the lock.
func (s *stream) release() {
	if s.stranger == "" {
		return
	}
	s.mux.total--
	if s.mux.strangers[s.stranger]--; s.mux.strangers[s.stranger] == 0 {
		delete(s.mux.strangers, s.stranger)
	}
	s.stranger = ""
}
