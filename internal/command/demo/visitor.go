package demo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A visitor is one demo client. It has one message on its way at a time and
// repeats it when the member that should have echoed it is lost: nothing but
// an application knows what may be said twice. The back end says each message
// again, behind how many it has had on that connection: a visitor knows if one
// was lost, or came twice.
type visitor struct {
	crowd *crowd
	id    int
	open  chan struct{} // there is a new connection

	mu      sync.Mutex
	conn    *client.Conn // nil while there is none
	fresh   bool         // no echo on conn yet
	seq     int
	said    int          // messages on conn
	waiting bool         // for the echo of seq
	sentOn  *client.Conn // where seq was sent last
	sent    time.Time
	owed    string // the answer to what was sent last
	twice   string // the same on the connection before, if it was said there too: a client that moves gets both
}

// patience is how long an open connection may owe an echo before it counts as
// lost.
const patience = 10 * time.Second

func newVisitor(w *crowd, id int) *visitor {
	return &visitor{crowd: w, id: id, open: make(chan struct{}, 1)}
}

// A visitor leaves after a stay of this length, and up to twice as much more.
const stay = 10 * time.Second

// live has the visitor stay for a while, leave, and come back at once as a client that the
// balancer has not seen before. So a member that was restarted soon has its share again.
func (v *visitor) live(ctx context.Context, uri string, o client.Options) {
	for ctx.Err() == nil {
		c, err := client.New(uri, o, client.Handlers{State: v.state, Message: v.message})
		if err != nil {
			panic(err) // the address and the options are ours
		}
		var running sync.WaitGroup
		running.Go(func() { c.Run(ctx) })
		v.talk(ctx, time.Now().Add(stay+rand.N(2*stay)))
		c.Close(1000, "") // normal closure
		running.Wait()
	}
}

func (v *visitor) state(s client.State) {
	switch s.Phase {
	case client.Open:
		v.connected(s.Conn)
		tasks.Signal(v.open)
	case client.Closed:
		v.connected(nil)
		if !s.Final {
			v.crowd.changed(visit{client: v.id, member: s.Member, at: time.Now()})
		}
	}
}

func (v *visitor) connected(c *client.Conn) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.conn, v.fresh, v.said = c, c != nil, 0
}

// text is the message of the moment. Some are longer than others, as in life.
func (v *visitor) text() string {
	return fmt.Sprintf("client %d, message %d", v.id, v.seq) + filler[:(61*v.id+397*v.seq)%len(filler)]
}

var filler = strings.Repeat(" and more", 200)

func (v *visitor) message(m client.Message) {
	took, member, fresh, ok := v.echoed(string(m.Data))
	if !ok {
		if string(m.Data) != v.repeated() {
			v.crowd.wrong.Add(1)
		}
		return
	}
	v.crowd.round(took)
	if fresh {
		v.crowd.changed(visit{client: v.id, member: member, back: true, at: time.Now()})
	}
}

func (v *visitor) repeated() string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.twice
}

func (v *visitor) echoed(text string) (took time.Duration, member string, fresh, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.waiting || v.conn == nil || text != v.owed {
		return 0, "", false, false
	}
	fresh = v.fresh
	v.waiting, v.fresh = false, false
	return time.Since(v.sent), v.conn.URI(), fresh, true
}

// talk sends at the crowd's pace, and at once on each new connection. It ends after until,
// when there is a connection and no echo is on its way.
func (v *visitor) talk(ctx context.Context, until time.Time) {
	tick := time.NewTicker(v.crowd.interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-v.open:
		case <-tick.C:
			if time.Now().After(until) && v.idle() {
				return
			}
		}
		if conn, m := v.next(); conn != nil {
			_ = conn.Write(ctx, m) // a connection that is gone is reported by state
		}
	}
}

func (v *visitor) idle() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.conn != nil && !v.waiting
}

// next is what is to be sent now: the next message, or again the one that a
// lost member owes; conn is nil when there is nothing.
func (v *visitor) next() (conn *client.Conn, m client.Message) {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case v.conn == nil:
		return nil, m
	case v.waiting && v.sentOn != v.conn:
		v.crowd.repeated.Add(1)
		v.twice = v.owed
	case v.waiting && time.Since(v.sent) < patience:
		return nil, m
	case v.waiting:
		v.crowd.lost.Add(1)
		v.seq++
	default:
		v.seq++
	}
	v.said++
	text := v.text()
	v.owed = fmt.Sprint(v.said, " ", text)
	v.waiting, v.sent, v.sentOn = true, time.Now(), v.conn
	return v.conn, client.Message{Text: true, Data: []byte(text)}
}
