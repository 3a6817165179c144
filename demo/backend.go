package demo

import (
	"fmt"
	"strings"
	"time"
)

// A backEnd is the process behind the members that answers their clients: a [ServeCounter]. Whenever it ends,
// another takes its place.
type backEnd struct {
	child
	restart *restart // under way, nil for none
}

type restart struct {
	change
	echoes  int64 // of the crowd, when the new process was started
	crashed bool  // the old one left its clients to nobody
}

// absence is how long there is no back end between two, so that people see it.
const absence = 2 * time.Second

func (s *show) startBackEnd() error {
	args := []string{"demo", "back-end", s.members[0].backEnd().String()}
	return s.backEnd.run(&s.o, s.room, "back-end", args,
		func(line string) { s.post(func() { s.heardBackEnd(line) }) },
		func(err error) { s.post(func() { s.backEndExited(err) }) })
}

// restartBackEnd has the back end leave its clients to the next one.
func (s *show) restartBackEnd() {
	b := &s.backEnd
	if b.restart != nil {
		s.screen.say("a backend restart is in progress")
		return
	}
	s.beginRestart()
	b.drain()
	s.screen.say("back end told to end (SIGTERM, pid %d): it answers %s", b.pid(), plural(s.connected(), "client"))
}

func (s *show) beginRestart() {
	s.crowd.longest.Store(0)
	s.backEnd.restart = &restart{change: s.begin()}
}

// heardBackEnd takes a line of the back end: a key that somebody has pressed on the page, or what is wrong.
func (s *show) heardBackEnd(line string) {
	if key := keyPressed.FindStringSubmatch(strings.TrimSpace(line)); key != nil {
		s.press(key[1][0])
		return
	}
	s.backEnd.heard(line)
}

func (s *show) backEndExited(err error) {
	b := &s.backEnd
	was := b.phase
	b.enter(dead)
	switch {
	case was == draining && err == nil:
		s.screen.say("  backend exited; restarting it in %v", absence)
		return
	case s.crowd.cancel == nil:
		s.fault = fmt.Errorf("the back end could not start (%s):\n%s", ending(err), indent(b.tail))
		return
	case b.restart == nil:
		s.beginRestart()
	}
	b.restart.crashed = err != nil
	s.screen.say("back end exited unexpectedly (%s); restarting it in %v", ending(err), absence)
	if len(b.tail) > 0 {
		s.screen.say("%s", indent(b.tail))
	}
}

// followBackEnd starts the next back end when it is time, and says what the restart has cost when all clients go on.
func (s *show) followBackEnd() error {
	b := &s.backEnd
	r := b.restart
	switch {
	case r == nil:
	case b.phase == dead && time.Since(b.since) >= absence:
		if err := s.startBackEnd(); err != nil {
			return err
		}
		r.echoes = s.crowd.echoes.Load()
		s.screen.say("  back end started again, pid %d", b.pid())
	case b.alive() && (s.heardSince(r.echoes) || len(s.alive()) == 0):
		b.restart = nil
		if r.crashed {
			return nil // its clients had to come back, and that is said
		}
		s.report.Restarts++
		s.changed(r.change, time.Duration(s.crowd.longest.Load()), false)
	}
	return nil
}
