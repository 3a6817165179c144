package snmp

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/wsproto"
)

// Options are what the service shows, and how it changes anything.
type Options struct {
	Members  admin.Members
	Services admin.Services
	Balancer admin.Balancer
	Sessions admin.Sessions // nil: none are shown
	Settings admin.Settings // nil: no configuration is shown
	// Change has the API of package admin do something on behalf of an operator.
	Change func(by api.Operator, method, path string) error
	Asked  func(op string) (answered func(status int)) // counts requests; nil: nobody does
	Role   api.Role                                    // of those who are let in
	Logger *slog.Logger
	Panics *panics.Catcher // nil: the service has one of its own
}

// maxOperators is how many may be connected at a time.
const maxOperators = 100

// A Service is one management service. Its worker runs from Start to Stop.
type Service struct {
	o         Options
	operators atomic.Int32
	// jobs has at most two of each conversation: a request, and its end.
	jobs    chan job
	stop    chan struct{}
	stopped sync.WaitGroup
}

// A job is a request of a conversation, or nil when that has ended.
type job struct {
	c       *conversation
	request []byte
}

// New makes a management service.
func New(o Options) *Service {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Asked == nil {
		o.Asked = func(string) func(int) { return func(int) {} }
	}
	if o.Panics == nil {
		o.Panics = &panics.Catcher{Logger: o.Logger}
	}
	return &Service{o: o, jobs: make(chan job, 2*maxOperators), stop: make(chan struct{})}
}

// Start begins to answer.
func (s *Service) Start() { s.stopped.Go(s.work) }

// Activate does nothing: the service has no state that outlasts a reload.
func (*Service) Activate() {}

// Stop ends the worker and waits for it. There is one at most.
func (s *Service) Stop() {
	close(s.stop)
	s.stopped.Wait()
}

// work is the worker.
func (s *Service) work() {
	a := newAgent(s.o)
	subscribers := make(map[*conversation]bool)
	beats := time.NewTicker(beat)
	defer beats.Stop()
	for {
		if len(subscribers) == 0 {
			beats.Stop()
			a.forget()
		}
		select {
		case <-s.stop:
			return
		case <-beats.C:
			var all *session.Shared
			s.safely("notifications", func() { all = a.notify() })
			if all != nil {
				for c := range subscribers {
					c.loop.Post(func() { c.tell(all) })
				}
			}
		case j := <-s.jobs:
			if j.request == nil {
				delete(subscribers, j.c)
				s.operators.Add(-1)
				continue
			}
			var r *request
			err := s.o.Panics.Run("SNMP request", func() (err error) { r, err = parse(j.request); return err })
			var answer []byte
			switch {
			case err != nil:
				s.o.Logger.Debug("request dropped", "service", "management.snmp", "client", j.c.operator.From, "err", err)
			case r.kind == subscribe:
				if len(subscribers) == 0 {
					s.safely("notifications", a.begin)
					beats.Reset(beat)
				}
				subscribers[j.c] = true
			default:
				answer = s.answer(a, r, j.c.operator)
			}
			j.c.loop.Post(func() { j.c.answered(answer) })
		}
	}
}

// answer is that of the agent, or an error of SNMP when the agent panics.
func (s *Service) answer(a *agent, r *request, by api.Operator) (answer []byte) {
	if s.o.Panics.Run("SNMP request", func() error { answer = a.answer(r, by); return nil }) != nil {
		answer = encode(response, r.id, genErr, 0, r.bindings)
	}
	return answer
}

// safely does something on the goroutine of the worker, which goes on after a panic.
func (s *Service) safely(task string, fn func()) {
	_ = s.o.Panics.Run(task, func() error { fn(); return nil })
}

// Open implements [session.Service].
func (s *Service) Open(ch session.Channel, o *session.Request) session.Receiver {
	if s.operators.Add(1) > maxOperators {
		s.operators.Add(-1)
		ch.Close(wsproto.CodeTryAgainLater, "")
		return nil
	}
	who := api.Operator{Name: o.Principal, Role: s.o.Role, Via: "snmp", From: ch.RemoteAddr().Addr().String()}
	return &conversation{s: s, ch: ch, loop: ch.Worker().Loop, operator: who}
}

// A conversation is one operator's WebSocket. It belongs to its loop, but for what is set by
// Open.
type conversation struct {
	session.Terminal
	s        *Service
	ch       session.Channel
	loop     session.Loop
	operator api.Operator

	in     session.Assembler
	queue  [][]byte // requests that wait
	asked  bool     // one is with the worker
	paused bool
	ended  bool
}

// maxWaiting is the number of requests above which no more are read.
const maxWaiting = 16

// Frame implements [session.Receiver].
func (c *conversation) Frame(_ session.Channel, f *wsproto.Frame) {
	if p, _, ok := c.in.Add(f); ok {
		c.queue = append(c.queue, append([]byte{}, p...))
		c.in.Release()
		c.ask()
	}
}

// ask gives the worker the next request, once the client has taken the answers to those
// before.
func (c *conversation) ask() {
	if len(c.queue) > 0 && !c.asked && !c.ended && !c.ch.Congested() {
		c.s.jobs <- job{c, c.queue[0]} // there is room: see Service.jobs
		c.queue, c.asked = c.queue[1:], true
	}
	if full := len(c.queue) > maxWaiting; full != c.paused && !c.ended {
		c.paused = full
		if full {
			c.ch.Pause()
		} else {
			c.ch.Resume()
		}
	}
}

func (c *conversation) answered(p []byte) {
	c.asked = false
	if c.ended {
		return
	}
	if p != nil {
		c.ch.SendFrame(&wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: int64(len(p)), Data: p})
	}
	c.ask()
}

// tell sends notifications. A client that never reads them is cut by the limit of its
// connection; the page then connects again and reads everything.
func (c *conversation) tell(all *session.Shared) {
	if !c.ended {
		c.ch.SendShared(all)
	}
}

// Drained implements [session.Receiver].
func (c *conversation) Drained(session.Channel) { c.ask() }

// Closed implements [session.Receiver].
func (c *conversation) Closed(session.Channel, wsproto.Code, []byte) {
	c.ended, c.queue = true, nil
	c.in.Release()
	c.s.jobs <- job{c: c}
}
