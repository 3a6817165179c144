//go:build darwin || dragonfly || freebsd || openbsd

package engine

import (
	"errors"
	"iter"
)

// SnapshotPoller returns nil: a kqueue does not survive execve.
func (l *Loop) SnapshotPoller() *KeptPoller { return nil }

// ContinuePoller closes p.
func (l *Loop) ContinuePoller(p *KeptPoller, _ iter.Seq[*Kept]) error {
	sysClose(p.FD)
	return errors.ErrUnsupported
}
