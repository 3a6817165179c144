package load

import "time"

// A closedLoop keeps one message of each connection in flight. Its driver checks the answers.
type closedLoop struct {
	g     *generator
	what  string // names the messages in errors
	send  func(*conn)
	conns []*conn

	count    int64 // of answers
	inFlight int
	more     bool // each answer is followed by the next message
}

// run measures one interval, or rounds if the options ask for them.
func (l *closedLoop) run() error {
	if l.g.o.Next != nil {
		return l.g.rounds(l.round)
	}
	l.begin()
	return l.g.steady(l.what, &l.count, func(time.Time) {})
}

func (l *closedLoop) begin() {
	l.more, l.inFlight = true, len(l.conns)
	for _, c := range l.conns {
		l.send(c)
	}
}

func (l *closedLoop) answered(c *conn) {
	l.count++
	if l.more {
		l.send(c)
	} else {
		l.inFlight--
	}
}

// round exchanges messages until end, and waits for the last ones.
func (l *closedLoop) round(end time.Time) (int64, error) {
	before := l.count
	l.begin()
	err := l.g.until(l.what, func() int64 { return l.count }, func() bool {
		l.more = time.Now().Before(end)
		return l.inFlight == 0
	})
	return l.count - before, err
}
