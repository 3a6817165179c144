//go:build linux

package congestion

import (
	"fmt"
	"sync"
	"time"

	"github.com/gobwas/ws"
)

const statusServiceRestart ws.StatusCode = 1012

// A restartingServer is the transport of a backend that hands its client over once, as kz:handover resume describes.
// It presents both of its connections as one.
type restartingServer struct {
	next       <-chan transport // the listener's later connections
	clientLeft func() bool
	activity   *activity
	restarted  chan struct{} // closed when the wait for the next connection is over

	mu        sync.Mutex
	current   transport
	taken     int // messages of the first connection
	isLeaving bool
}

func (s *restartingServer) transport() transport {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current
}

// restart closes the first connection with the count of its messages, and waits for the second.
func (s *restartingServer) restart() error {
	s.mu.Lock()
	if isClosed(s.restarted) {
		s.mu.Unlock()
		return nil
	}
	s.isLeaving = true
	first, reason := s.current, fmt.Sprintf("#%d", s.taken)
	s.mu.Unlock()
	err := first.control(ws.OpClose, ws.NewCloseFrameBody(statusServiceRestart, reason))
	<-s.restarted
	if s.transport() == first {
		return errEnded
	}
	return err
}

func (s *restartingServer) receive() (event, error) {
	for {
		ev, err := s.transport().receive()
		isLast := err != nil || ev.op == ws.OpClose
		s.mu.Lock()
		isLeaving := s.isLeaving
		switch {
		case isLeaving:
		case isLast && !isClosed(s.restarted):
			close(s.restarted)
		case ev.op.IsData():
			s.taken++
		}
		s.mu.Unlock()
		if !isLeaving || isLast && !s.takeNext() {
			return ev, err
		}
	}
}

// takeNext waits for the second connection, and reports whether it came. None need come once the client has left.
func (s *restartingServer) takeNext() bool {
	defer close(s.restarted)
	s.transport().finish()
	for s.activity.idle() < hangPatience && (!s.clientLeft() || s.activity.idle() < 2*closeTimeout) {
		select {
		case next := <-s.next:
			s.mu.Lock()
			defer s.mu.Unlock()
			s.current, s.isLeaving = next, false
			return true
		case <-time.After(pollInterval):
		}
	}
	return false
}

func (s *restartingServer) send(op ws.OpCode, payload []byte, fragments int, yield func() error) error {
	return s.transport().send(op, payload, fragments, yield)
}

func (s *restartingServer) control(op ws.OpCode, payload []byte) error {
	return s.transport().control(op, payload)
}

func (s *restartingServer) close(code ws.StatusCode) error {
	s.mu.Lock()
	current, hasClosed := s.current, s.isLeaving
	s.mu.Unlock()
	if hasClosed {
		return nil
	}
	return current.close(code)
}

func (s *restartingServer) finish() { s.transport().finish() }
func (s *restartingServer) abort()  { s.transport().abort() }
