//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"testing"

	"golang.org/x/sys/unix"
)

// A reload from one loop to several opens more sockets beside one that was not made to share its address.
func TestMoreLoopsInheritFromOne(t *testing.T) {
	t.Parallel()
	ignore := func(c *Conn) Handler { return new(funcs).on(c) }
	kept := listen(t, start(t, Options{Loops: 1}), ignore).Keep()
	fd, err := unix.Dup(kept.FDs[0])
	if err != nil {
		t.Fatal(err)
	}
	kept.FDs = []int{fd}
	e := start(t, Options{Loops: 3})
	e.Inherit([]KeptListener{kept})
	if _, err := e.Listen(kept.Addr, ListenOptions{Open: ignore}); err != nil {
		t.Error(err)
	}
}
