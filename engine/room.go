//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Sockets is the number of connections that have a file descriptor.
func (e *Engine) Sockets() int { return int(e.live.Load() - e.carried.Load()) }

// Exempt changes the number of conns that do not count for Options.MaxConns, such as health checks. It is safe for any
// goroutine.
func (l *Loop) Exempt(delta int) { l.engine.limits.exempt.Add(int64(delta)) }

// held is the number of connections that count for Options.MaxConns.
func (e *Engine) held() int64 {
	if e.limits.byFiles.Load() {
		return int64(e.Sockets()) - e.limits.exempt.Load()
	}
	return e.live.Load() - e.limits.exempt.Load()
}

// vacancies is the number of further conns that may stay. It includes the room of idle conns only if there is no other,
// since counting those reads memory of every loop.
func (e *Engine) vacancies(passing int) int64 {
	n := e.unusedBeside(0) + int64(passing) // reserved conns give way
	if n <= 0 {
		n += int64(e.idle.budget.Len())
	}
	return n
}

// unused is the room that no conn takes, by their number and by memory.
func (e *Engine) unused() int64 { return e.unusedBeside(e.reserved.Load()) }

func (e *Engine) unusedBeside(reserved int64) int64 {
	conns := e.live.Load()
	if conns >= e.limits.resample.Load() {
		e.limits.watcher.wake()
	}
	return min(e.limits.conns.Load()-e.held()-reserved, e.limits.stay.Load()-conns)
}

// Full reports that more conns are held than MaxConns or memory allows, not counting some that are
// only passing: a new conn should be answered and closed.
func (e *Engine) Full(passing int) bool { return e.vacancies(passing) < 0 }

// Shaking is the number of TLS handshakes under way.
func (e *Engine) Shaking() int { return int(e.shaking.Load()) }

// HasRoom reports whether another client could stay if it came now: fewer conns are held than MaxConns
// and memory allow, not counting those that are passing, and the process can open a file. It may make
// system calls.
func (e *Engine) HasRoom(passing int) bool {
	e.checkLimits()
	if e.vacancies(passing) <= 0 {
		return false
	}
	if !e.starved.Load() {
		return true
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	sysClose(fd)
	e.starved.Store(false)
	return true
}

// AtLimit delivers a value when [Engine.HasRoom] may have become false, and again after each call of HasRoom while that lasts.
// So HasRoom need not be polled in an engine that is far from its limits.
func (e *Engine) AtLimit() <-chan struct{} { return e.limits.reached }

// checkLimits follows everything that takes up room or lowers a limit.
func (e *Engine) checkLimits() {
	e.idle.budget.Enforce()
	if e.vacancies(0) > 0 && !e.starved.Load() {
		return
	}
	tasks.Signal(e.limits.reached)
}

// exceeded names the limit that forbids accepting another conn, even to send it away; "" for none.
func (e *Engine) exceeded() string {
	conns := e.live.Load()
	if conns >= e.limits.resample.Load() {
		e.limits.watcher.wake()
	}
	reaches := func(n, limit int64) bool { return n >= limit && n-int64(e.idle.budget.Len()) >= limit }
	switch {
	case reaches(e.held(), e.limits.conns.Load()+e.limits.spare.Load()):
		return "connection limit reached"
	case reaches(conns, e.limits.accept.Load()):
		return "memory limit reached"
	}
	return ""
}
