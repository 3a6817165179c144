package demo

import (
	"regexp"
	"syscall"
	"time"
)

// A reload replaces the program and the configuration of all members by what is on the disk, one
// member after the other, with the clients on them.
type reload struct {
	change
	rest   []*member // not told yet
	member *member   // was told last, nil before the first
	told   time.Time
	done   bool          // it goes on
	echoes int64         // of the crowd, when it did
	pause  time.Duration // the longest of a member
	failed bool
}

// reload begins one.
func (s *show) reload() {
	r := &reload{change: s.begin()}
	for _, m := range s.members {
		if m.alive() {
			r.rest = append(r.rest, m)
		}
	}
	switch {
	case s.reloading != nil:
		s.screen.say("a reload is in progress")
	case len(r.rest) == 0:
		s.screen.say("no running member to reload; r restarts dead members")
	default:
		s.reloading = r
	}
}

// goOn tells the next member when the one before has reloaded, and ends the reload after the last.
func (s *show) goOn() {
	r := s.reloading
	switch {
	case r == nil:
		return
	case r.member != nil && r.member.alive() && !(r.done && s.echoedSince(r.echoes)):
		if time.Since(r.told) < stepTimeout {
			return
		}
		s.screen.say("  %s has not reloaded in %v", r.member.Name, stepTimeout)
		r.failed = true
	}
	for len(r.rest) > 0 {
		m := r.rest[0]
		r.rest = r.rest[1:]
		if m.alive() {
			r.member, r.told, r.done = m, time.Now(), false
			s.screen.say("%s told to reload (SIGHUP, pid %d): it has %s", m.Name, m.pid(), plural(s.on(m), "client"))
			_ = m.cmd.Process.Signal(syscall.SIGHUP) // a process that has ended is reported
			return
		}
	}
	s.reloading = nil
	s.report.Reloads++
	s.changed(r.change, r.pause, r.failed)
}

// A member's log says how long its clients waited, or why nothing has changed.
var (
	reloadedLine = regexp.MustCompile(`\bINFO +reloaded\b.*?(?:took=| in )([\d.]+) ?(µs|ms|s)\b`)
	refusedLine  = regexp.MustCompile(`\bERROR +not reloaded\b.*`)
)

// heard takes a line of the log of the member that was told to reload.
func (r *reload) heard(line string) (said string) {
	if m := reloadedLine.FindStringSubmatch(line); m != nil {
		pause, _ := time.ParseDuration(m[1] + m[2]) // the pattern lets nothing else through
		r.done = true
		r.pause = max(r.pause, pause)
		return "reloaded with a pause of " + pause.String()
	}
	if said = refusedLine.FindString(line); said != "" {
		r.done, r.failed = true, true
	}
	return said
}
