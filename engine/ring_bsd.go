//go:build darwin || dragonfly || freebsd || openbsd

package engine

import "syscall"

// A ring is Linux's io_uring. These systems have none, so its methods are never called.
type ring struct{}

func hasSeccompFilter() bool                          { return false }
func openRing(uint32) *ring                           { return nil }
func (*ring) queueSend(int, []byte)                   {}
func (*ring) submit() (int, error)                    { return 0, syscall.ENOSYS }
func (*ring) nextResult() (i, n int, e syscall.Errno) { return 0, 0, syscall.ENOSYS }
func (*ring) close()                                  {}
