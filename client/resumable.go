package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// sessionHeader asks a gateway for a session that outlasts its connection, or names the session that a request resumes.
// docs/reference/protocol.md has the control messages.
const sessionHeader = "Kz-Session"

// ErrSessionLost is the cause of a [*CloseError], or of a failed response body, that could not be resumed.
var ErrSessionLost = errors.New("session lost")

// A resumable carries the messages of a [Conn] over a series of other Conns, called links. Each side numbers its
// messages, and on a new link resends those that the other side has missed. The Conn that the application holds has no
// socket of its own.
type resumable struct {
	conn     *Conn
	dialer   *dialer // dials new links; owned by run, and during serve by awaitReplacement
	secret   string
	grace    time.Duration
	window   int
	attempts int // resume attempts so far; owned by run

	// isAway is set while the session has no connection, or its connection may be dead. Messages are then held back, so
	// that a new session can send them if this one is lost.
	isAway     atomic.Bool
	wakeSender chan struct{}
	hasRoom    chan struct{} // signaled when an acknowledgement has freed space in the send window

	mu           sync.Mutex
	outbox       []Message // messages not acknowledged yet
	outboxCost   int
	acknowledged uint64      // the number of sent messages that were acknowledged and removed from outbox
	sent         int         // how many messages of outbox were written to the current link
	closing      *CloseError // set by Close, which queues the end-of-session message (E) last in outbox
	remoteEnd    *remoteEnd  // set by the gateway's end-of-session message
	isRefused    bool        // the gateway accepts no more messages, and has delivered none of outbox
	hasSuccessor bool        // a Client has yet to call takeUnsent for its next connection
	blocked      bool        // a Write waits for room in the window
	owesQuery    bool        // the gateway has yet to be told that a Write is blocked
	received     counters
	reported     counters // the part of received that has been acknowledged to the gateway
}

// A counters counts messages and the window space that they use.
type counters struct{ messages, cost uint64 }

// messageCost is the window space that a message uses in addition to its payload, in bytes.
const messageCost = 16

// beginSession reads the gateway's greeting on link, and returns the connection for the application.
func (d *dialer) beginSession(ctx context.Context, link *Conn) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.o.HandshakeTimeout)
	defer cancel()
	s := &resumable{wakeSender: make(chan struct{}, 1), hasRoom: make(chan struct{}, 1), hasSuccessor: d.mover != ""}
	greeting, err := link.Read(ctx)
	var id string
	var graceMillis int64
	if letter, fields := parseControl(greeting, d.word); err == nil && letter != 'S' {
		err = fmt.Errorf("%w: no greeting", ErrHandshake)
	} else if err == nil {
		_, err = fmt.Sscan(fields, &s.secret, &id, &s.window, &graceMillis)
	}
	if err != nil {
		link.abandon()
		return nil, err
	}
	c := newConn(nil, nil, link.o)
	c.uri, c.header, c.addr, c.follows, c.move, c.moves, c.session = link.uri, link.header, link.addr, link.follows, link.move, link.moves, s
	s.conn, s.grace, s.dialer = c, time.Duration(graceMillis)*time.Millisecond, d.forResume(id, c)
	c.running.Go(func() { s.run(link) })
	return c, nil
}

// parseControl returns the type letter and the fields of m if it is a session control message that carries tag. For any
// other message, letter is 0.
func parseControl(m Message, tag string) (letter byte, fields string) {
	rest, isMarked := bytes.CutPrefix(m.Data, []byte(markSign))
	if !m.Text || !isMarked || len(rest) == 0 || !bytes.HasPrefix(rest[1:], []byte(tag)) {
		return 0, ""
	}
	return rest[0], strings.TrimPrefix(string(rest[1+len(tag):]), " ")
}

func (s *resumable) control(letter byte, format string, args ...any) Message {
	return Text(markSign + string(letter) + s.secret + " " + fmt.Sprintf(format, args...))
}

// parseEnd parses the close code and reason in the fields of a control message that ends the session (E or X).
func parseEnd(fields string) *CloseError {
	number, reason, _ := strings.Cut(fields, " ")
	code, err := strconv.ParseUint(number, 10, 16)
	if err != nil {
		code = uint64(wsproto.CodeAbnormal)
	}
	e := &CloseError{Code: wsproto.Code(code), Reason: reason, Remote: true}
	if e.Code == wsproto.CodeAbnormal {
		e.Remote, e.Err = false, ErrSessionLost
	}
	return e
}

func sessionLost(cause error) *CloseError {
	return &CloseError{Code: wsproto.CodeAbnormal, Err: fmt.Errorf("%w: %w", ErrSessionLost, cause)}
}

// run exchanges messages on link, and on each connection that replaces it, until the session ends.
func (s *resumable) run(link *Conn) {
	ctx, cancel := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	defer watcher.Wait()
	watcher.Go(func() {
		<-s.conn.done
		cancel()
	})
	var end *CloseError
	for end == nil {
		var next replacement
		var replacer sync.WaitGroup
		serving, stop := context.WithCancel(ctx)
		replacer.Go(func() { next = s.awaitReplacement(serving, link) })
		end = s.serve(ctx, link)
		stop()
		replacer.Wait()
		if end = cmp.Or(end, next.end); end == nil {
			s.dialer.blame(link.addr)
			s.isAway.Store(true)
			link, end = s.resume(ctx, next)
			s.isAway.Store(link == nil)
		} else if next.link != nil {
			next.link.abandon()
		}
	}
	s.conn.end(s.outcome(*end))
}

// serve exchanges messages on link. It returns how the session has ended, or nil if only the link has ended.
func (s *resumable) serve(ctx context.Context, link *Conn) *CloseError {
	defer link.abandon()
	sending, stop := context.WithCancel(ctx)
	var sender sync.WaitGroup
	defer sender.Wait()
	defer stop()
	sender.Go(func() { s.send(sending, link) })
	for {
		m, err := link.Read(ctx)
		if err != nil {
			return s.endAfter(err)
		}
		switch letter, fields := parseControl(m, s.secret); letter {
		case 'A':
			count, _, _ := strings.Cut(fields, " ") // ignore the size of the next message, which only browsers need
			if err := s.acknowledge(count); err != nil {
				return sessionLost(err)
			}
		case 'E':
			s.noteRemoteEnd(parseEnd(fields))
		case 'X':
			return parseEnd(fields)
		default:
			s.deliver(m)
		}
	}
}

// deliver puts m in the inbox. It never blocks, since acknowledgements would then wait behind data. The window bounds
// the inbox instead.
func (s *resumable) deliver(m Message) {
	if s.conn.owed.Load() > 0 {
		s.conn.owed.Add(-1)
	}
	s.mu.Lock()
	s.received.messages++
	s.received.cost += uint64(len(m.Data)) + messageCost
	s.conn.inbox.force(m)
	s.mu.Unlock()
	signal(s.wakeSender)
}

// abandon closes the socket without a closing handshake, and waits for the goroutines.
func (c *Conn) abandon() {
	c.lost(context.Canceled)
	c.running.Wait()
}
