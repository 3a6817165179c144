package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"
)

// A show is one running demo. Everything belongs to the goroutine of Run but
// what says otherwise.
type show struct {
	o       Options
	screen  *screen
	room    *room
	members []*member
	backEnd backend
	crowd   *crowd
	center  *entrance
	taken   *takenError // who has a usual port, when these are others

	tasks chan func() // from any goroutine
	over  chan struct{}
	quit  bool

	at     []string // per client, the URI of its member, "" while it has none
	losses []*loss
	formed time.Time // start of the wait for the cluster, zero when nobody waits
	lost   []string  // members that do not answer
	met    bool      // all clients have been connected once
	opened time.Time // when the clients were let in
	fault  error     // a member ended before the cluster had formed
	script script

	reloading *reload // under way, nil for none
	report    report
	dropped   int // sockets of the clients, by changes
}

// Run runs a demo until ctx ends, its time is over, or somebody quits. All that
// it started has ended when it returns. [ErrPort] says that an address is not
// free, [ErrStep] that the cluster or a step of the script failed.
func Run(ctx context.Context, o Options) error {
	// The members die with the thread that starts them.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	o.Interval = cmp.Or(o.Interval, 250*time.Millisecond)
	places, taken, err := freePlaces(ctx)
	if err != nil {
		return err
	}
	r, err := newRoom(o.Executable, places)
	if err != nil {
		return err
	}
	s := &show{
		o: o, screen: newScreen(o.Out), room: r, taken: taken,
		tasks: make(chan func()), over: make(chan struct{}),
		at: make([]string, o.Clients), script: script{steps: o.Script},
	}
	for _, p := range places {
		s.members = append(s.members, &member{place: p})
	}
	s.crowd = newCrowd(o.Interval, s.members, func(v visit) { s.post(func() { s.visited(v) }) })
	restore, err := readKeys(o.In, func(k byte) { s.post(func() { s.press(k) }) })
	defer restore()
	if err == nil {
		err = s.run(ctx)
	}
	return errors.Join(err, s.end())
}

// post runs fn on the demo's goroutine; nothing happens once the demo is over.
// It is safe for any goroutine.
func (s *show) post(fn func()) {
	select {
	case s.tasks <- fn:
	case <-s.over:
	}
}

func (s *show) run(ctx context.Context) error {
	if s.o.Duration > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.o.Duration)
		defer cancel()
	}
	if err := s.open(ctx); err != nil {
		return err
	}
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for !s.quit {
		select {
		case <-ctx.Done():
			return nil
		case fn := <-s.tasks:
			fn()
		case <-tick.C:
		}
		if err := s.progress(ctx); err != nil {
			return err
		}
	}
	return nil
}

// open starts the members and says what there is to see.
func (s *show) open(ctx context.Context) error {
	s.formed = time.Now()
	s.screen.say("kzfast %s demo: two members on this machine, %s", s.o.Version, plural(s.o.Clients, "client"))
	first := s.members[0]
	if s.taken != nil {
		s.screen.say("  %v: this demo has %s", s.taken, s.screen.strong(fmt.Sprintf("port %d", first.Public)))
	}
	err := s.startBackend()
	for _, m := range s.members {
		err = errors.Join(err, s.start(m))
	}
	if err != nil {
		return err
	}
	if s.center, err = openEntrance(ctx, s.room.sockets()); err != nil {
		return err
	}
	s.screen.say("")
	s.screen.say("  Demo page       %s", s.screen.strong(first.PageURI()))
	s.screen.say("  Command Center  %s   logs you in", s.screen.strong(s.center.uri))
	s.screen.say("  or log in at    %s", first.CenterURI())
	s.screen.say("                  user %s, password %s", s.room.operator.user, s.room.operator.password)
	s.screen.say("")
	s.screen.say("  WebSockets  %s   leads to one of these", first.PublicURI())
	for _, m := range s.members {
		s.screen.say("  %-10s  %s   pid %d", m.Name, m.URI(), m.pid())
	}
	s.screen.say("  backend     ws://%s/   pid %d", first.backEnd(), s.backEnd.pid())
	s.screen.say("  logs        %s", s.room.path("member-*.log"))
	s.screen.say("")
	return nil
}

func (s *show) start(m *member) error {
	return m.start(&s.o, s.room,
		func(line string) { s.post(func() { s.heard(m, line) }) },
		func(err error) { s.post(func() { s.exited(m, err) }) })
}

// progress says what has come to an end, and takes the next step.
func (s *show) progress(ctx context.Context) error {
	if err := s.form(ctx); err != nil {
		return err
	}
	s.followLost()
	s.settle()
	s.goOn()
	if err := s.followBackend(); err != nil {
		return err
	}
	s.screen.show(s.statusLine())
	switch {
	case !s.formed.IsZero():
		return nil
	case s.met || s.o.Clients == 0:
		return s.follow()
	case time.Since(s.opened) > stepTimeout:
		return fmt.Errorf("clients not connected in %v: %w%s", stepTimeout, ErrStep, s.tails())
	}
	return nil
}

// form waits for the cluster: each live member sees all of them.
func (s *show) form(ctx context.Context) error {
	if s.formed.IsZero() || s.fault != nil {
		return s.fault
	}
	took := time.Since(s.formed)
	if !s.whole() {
		if took > stepTimeout {
			return fmt.Errorf("cluster not formed in %v: %w%s", stepTimeout, ErrStep, s.tails())
		}
		return nil
	}
	s.formed = time.Time{}
	s.screen.say("cluster formed in %s", seconds(took))
	if s.crowd.cancel == nil {
		s.screen.say("%s", keyHelp)
		s.opened = time.Now()
		s.crowd.start(ctx, s.members[0].PublicGuestURI(), s.room.guest.password, s.o.Clients)
	}
	return nil
}

const keyHelp = "keys: 1 or 2 kill -9 that member, r restart it, d drain one, u reload both, b restart the backend, s status, q quit"

// whole reports whether the live members agree on who they are.
func (s *show) whole() bool {
	alive := s.alive()
	return len(alive) > 0 && !slices.ContainsFunc(s.members, func(m *member) bool { return m.alive() && !m.view.sees(alive) })
}

func (s *show) alive() []*place {
	var list []*place
	for _, m := range s.members {
		if m.alive() {
			list = append(list, m.place)
		}
	}
	return list
}

func (s *show) tails() string {
	var b strings.Builder
	for _, m := range s.members {
		for _, line := range m.tail {
			fmt.Fprintf(&b, "\n  %s | %s", m.Name, strings.TrimRight(line, "\n"))
		}
	}
	return b.String()
}
