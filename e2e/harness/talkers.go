//go:build linux

package harness

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/client"
)

// Talkers are clients of package client that ask one question after another and want each
// answered once, whatever happens to their members.
type Talkers struct {
	f    *Fleet
	n    int
	pace time.Duration // from an answer to the next question

	heard []atomic.Int64 // answers of each client

	mu     sync.Mutex
	at     map[*Member]int // clients with their connection in use there
	ledger talk
}

// A talk is what went on since the last look.
type talk struct {
	answered int
	Longest  time.Duration // that an answer took
	Moved    int
	lost     int // connections in use that ended
	refused  int // handshakes that were neither accepted nor redirected, and connections that failed
	unsent   int // questions for which there was no connection
	wrong    int // answers to another question, or twice
	// Late is how long this process itself was held up at most, by others at work.
	Late time.Duration
}

func (l talk) String() string {
	return fmt.Sprintf("%d answers, the slowest after %.3f s (the clients' process was held up for %.3f s); %d moved, %d lost, %d refused, %d not sent, %d wrong",
		l.answered, l.Longest.Seconds(), l.Late.Seconds(), l.Moved, l.lost, l.refused, l.unsent, l.wrong)
}

// Gaps is how often a client was without a working connection, or noticed its move.
func (l talk) Gaps() int { return l.lost + l.refused + l.unsent + l.wrong }

// HasWrongAnswers reports whether an answer was missing, duplicated or out of order.
func (l talk) HasWrongAnswers() bool { return l.wrong > 0 }

func (f *Fleet) NewTalkers(n int, pace time.Duration) *Talkers {
	f.T.Helper()
	u := &Talkers{f: f, n: n, pace: pace, heard: make([]atomic.Int64, n), at: make(map[*Member]int)}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	f.T.Cleanup(func() { cancel(); running.Wait() })
	running.Go(func() { u.clock(ctx) })
	for i := range n {
		running.Go(func() {
			// They come over some time, as clients do.
			pause := time.NewTimer(time.Duration(i) * time.Millisecond)
			defer pause.Stop()
			select {
			case <-pause.C:
				u.talk(ctx, &u.heard[i])
			case <-ctx.Done():
			}
		})
	}
	Eventually(f.T, 3*time.Minute, func() bool { return u.Inside() == n }, "not all clients are in")
	u.Look()
	return u
}

// clock measures how late a goroutine of this process gets its turn.
func (u *Talkers) clock(ctx context.Context) {
	const every = 20 * time.Millisecond
	for t := time.NewTimer(every); ; t.Reset(every) {
		began := time.Now()
		select {
		case <-t.C:
			u.note(func(l *talk) { l.Late = max(l.Late, time.Since(began)-every) })
		case <-ctx.Done():
			t.Stop()
			return
		}
	}
}

func (u *Talkers) note(fn func(*talk)) {
	u.mu.Lock()
	defer u.mu.Unlock()
	fn(&u.ledger)
}

// Look answers what went on since it was last called.
func (u *Talkers) Look() talk {
	u.mu.Lock()
	defer u.mu.Unlock()
	l := u.ledger
	u.ledger = talk{}
	return l
}

func (u *Talkers) Inside() (n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, k := range u.at {
		n += k
	}
	return n
}

func (u *Talkers) On(m *Member) int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.at[m]
}

// Hear waits until every client has asked once more and was answered: one whose connection is
// open and dead would be noticed by nothing else.
func (u *Talkers) Hear() {
	u.f.T.Helper()
	const more = 2 // the first answer may have been under way
	want := make([]int64, u.n)
	for i := range want {
		want[i] = u.heard[i].Load() + more
	}
	for i := range want {
		Eventually(u.f.T, Patience, func() bool { return u.heard[i].Load() >= want[i] }, "client %d is silent", i)
	}
}

// Unevenness is how many clients the fullest member has against the mean of all.
func (u *Talkers) Unevenness() float64 {
	most := 0
	for _, m := range u.f.Members {
		most = max(most, u.On(m))
	}
	return float64(most*len(u.f.Members)) / float64(u.n)
}

func (u *Talkers) state(s client.State) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case s.Phase == client.Open:
		u.at[u.f.ByURI(s.Member)]++
	case s.Phase == client.Closed && s.Member != "":
		u.at[u.f.ByURI(s.Member)]--
		if s.Moved {
			u.ledger.Moved++
		} else if !s.Final {
			u.ledger.lost++
		}
	}
}

// talk is one client until ctx ends.
func (u *Talkers) talk(ctx context.Context, heard *atomic.Int64) {
	answers, open := make(chan string, 16), make(chan struct{}, 16)
	o := u.f.Options(false)
	o.DialContext = u.dial
	// A busy machine is no lost member.
	o.Ping, o.Pong, o.AnswerTimeout, o.HandshakeTimeout = Patience, Patience, Patience, 2*Patience
	c, err := client.New(u.f.URI(), o, client.Handlers{
		State: func(s client.State) {
			u.state(s)
			if s.Phase == client.Open {
				select {
				case open <- struct{}{}:
				default:
				}
			}
		},
		Message: func(m client.Message) { answers <- string(m.Data) },
	})
	if err != nil {
		u.f.T.Error(err)
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	defer running.Wait()
	defer cancel()
	select {
	case <-open:
	case <-ctx.Done():
		return
	}
	for i := 0; ; i++ {
		question := fmt.Sprint("question ", i)
		asked := time.Now()
		if c.Send(ctx, client.Message{Text: true, Data: []byte(question)}) != nil && ctx.Err() == nil {
			u.note(func(l *talk) { l.unsent++ })
		}
		u.await(ctx, answers, question, asked, heard)
		select {
		case <-time.After(u.pace/2 + rand.N(u.pace)):
		case <-ctx.Done():
			return
		}
	}
}

// await waits for the answer to a question.
func (u *Talkers) await(ctx context.Context, answers <-chan string, question string, asked time.Time, heard *atomic.Int64) {
	late := time.NewTimer(Patience)
	defer late.Stop()
	for {
		select {
		case got := <-answers:
			u.note(func(l *talk) {
				if got != question {
					l.wrong++
					return
				}
				l.answered++
				l.Longest = max(l.Longest, time.Since(asked))
			})
			if got == question {
				heard.Add(1)
				return
			}
		case <-late.C: // the question or its answer was lost
			u.note(func(l *talk) { l.wrong++ })
			return
		case <-ctx.Done():
			return
		}
	}
}

// dial counts connections that fail and answers that refuse.
func (u *Talkers) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		if ctx.Err() == nil {
			u.note(func(l *talk) { l.refused++ })
		}
		return nil, err
	}
	return &firstAnswer{Conn: c, u: u}, nil
}

// A firstAnswer looks at the status with which a connection begins.
type firstAnswer struct {
	net.Conn
	u    *Talkers
	seen bool
}

func (c *firstAnswer) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if !c.seen && n > 0 {
		c.seen = true
		if !bytes.HasPrefix(p[:n], []byte("HTTP/1.1 101")) && !bytes.HasPrefix(p[:n], []byte("HTTP/1.1 302")) {
			c.u.note(func(l *talk) { l.refused++ })
		}
	}
	return n, err
}

// Command runs kzfast with the member's configuration.
func (m *Member) Command(args ...string) string {
	m.F.T.Helper()
	m.beforeCommand(args)
	args = append(args, "--config", filepath.Join(m.F.Dir, m.Name+".xml"))
	return Output(m.F.T, exec.Command(Kzfast(m.F.T), args...))
}
