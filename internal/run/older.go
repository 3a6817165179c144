package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/reload/dryrun"
)

// Programs up to release 1.6.0 exit or hang when a step of their start fails after the exec, and their rehearsal leaves
// some steps out. They are known by the configuration that they pass on, which is no [conf.Files.IsSnapshot].

// checkOlder fails if next is such a program, and one of those steps would fail now.
func (r *reloader) checkOlder(ctx context.Context, next *dryrun.Plan) error {
	if next.Config.IsSnapshot() {
		return nil
	}
	if err := cmp.Or(r.profiles.checkReopen(), r.checkOutputs(), r.checkOlderStart(ctx)); err != nil {
		return fmt.Errorf("release %s could exit or hang after it has taken over: %w", next.Release, err)
	}
	return nil
}

// checkOutputs fails if a write that such a program makes before it serves would block.
func (r *reloader) checkOutputs() error {
	if isNotifySocketFull() {
		return errors.New("the service manager does not read NOTIFY_SOCKET; try again when it responds")
	}
	if r.options.Generate != nil && isFull(unix.Stderr) { // it prints notes on the flags
		return errors.New("the standard error is full; restart its reader")
	}
	return nil
}

func isNotifySocketFull() (full bool) {
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Net: "unixgram", Name: os.Getenv("NOTIFY_SOCKET")})
	if err != nil {
		return false
	}
	defer func() { _ = c.Close() }()
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { full = isFull(int(fd)) }) // fails only after Close
	}
	return full
}

// isFull reports whether a write to fd would wait.
func isFull(fd int) bool {
	ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, 0)
	return err == nil && ready == 0
}

// checkOlderStart builds the configuration here, as a dry run does, and tests what the older rehearsal has not.
func (r *reloader) checkOlderStart(ctx context.Context) error {
	p := r.prepareWithin(ctx, true)
	if errors.As(p.err, new(faulty)) { // by the rules of this release, which need not be those of the other
		return nil
	}
	if p.err != nil {
		return p.err
	}
	defer p.reload.Discard()
	return cmp.Or(r.logs.CheckReader(p.cfg.Gateway.AccessLog), p.reload.CheckNetwork())
}

// olderCanResume reports whether such a program could open the access log of cfg, if it got its snapshot back. It has
// closed a pipe at the exec, and the reader may have gone.
func olderCanResume(cfg *conf.Config) bool {
	path, _ := accessLogOf(cfg)
	return !logs.IsNamedPipe(path) && logs.CheckAccess(path) == nil
}
