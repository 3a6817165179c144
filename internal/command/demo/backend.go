package demo

import (
	"fmt"
	"strings"
	"time"
)

// A backend is the backend process behind the members, which runs [ServeCounter]. It is restarted whenever it exits.
type backend struct {
	child
	restart *restart // in progress, or nil
}

type restart struct {
	change
	echoes  int64 // the echoes that the demo's clients had received when the new process started
	crashed bool  // the old process exited without handing its clients over
}

// restartDelay keeps the backend down long enough for viewers to notice.
const restartDelay = 2 * time.Second

func (s *show) startBackend() error {
	args := []string{"demo", "back-end", s.members[0].backEnd().String()}
	return s.backEnd.run(&s.o, s.room, "back-end", args,
		func(line string) { s.post(func() { s.handleBackendLine(line) }) },
		func(err error) { s.post(func() { s.backendExited(err) }) })
}

// restartBackend makes the backend hand its clients over to its successor.
func (s *show) restartBackend() {
	b := &s.backEnd
	if b.restart != nil {
		s.screen.say("a backend restart is in progress")
		return
	}
	s.beginRestart()
	b.drain()
	s.screen.say("backend told to stop (SIGTERM, pid %d): it serves %s", b.pid(), plural(s.connected(), "client"))
}

func (s *show) beginRestart() {
	s.crowd.longest.Store(0)
	s.backEnd.restart = &restart{change: s.begin()}
}

// handleBackendLine handles a line of the backend's output: a key pressed on the page, or an error.
func (s *show) handleBackendLine(line string) {
	if key := keyPressed.FindStringSubmatch(strings.TrimSpace(line)); key != nil {
		s.press(key[1][0])
		return
	}
	s.backEnd.recordLine(line)
}

func (s *show) backendExited(err error) {
	b := &s.backEnd
	was := b.phase
	b.enter(dead)
	switch {
	case was == draining && err == nil:
		s.screen.say("  backend exited; restarting it in %v", restartDelay)
		return
	case s.crowd.cancel == nil:
		s.fault = fmt.Errorf("the backend could not start (%s):\n%s", ending(err), indent(b.tail))
		return
	case b.restart == nil:
		s.beginRestart()
	}
	b.restart.crashed = err != nil
	s.screen.say("backend exited unexpectedly (%s); restarting it in %v", ending(err), restartDelay)
	if len(b.tail) > 0 {
		s.screen.say("%s", indent(b.tail))
	}
}

// followBackend starts the next backend when it is due, and reports the restart's cost once all clients have resumed.
func (s *show) followBackend() error {
	b := &s.backEnd
	r := b.restart
	switch {
	case r == nil:
	case b.phase == dead && time.Since(b.since) >= restartDelay:
		if err := s.startBackend(); err != nil {
			return err
		}
		r.echoes = s.crowd.echoes.Load()
		s.screen.say("  backend started again, pid %d", b.pid())
	case b.alive() && (s.echoedSince(r.echoes) || len(s.alive()) == 0):
		b.restart = nil
		if r.crashed {
			return nil // its clients had to reconnect, which was already reported
		}
		s.report.Restarts++
		s.changed(r.change, time.Duration(s.crowd.longest.Load()), false)
	}
	return nil
}
