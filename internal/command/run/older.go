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
	"github.com/kzfast/kzfast/internal/gateway/reload/dryrun"
	"github.com/kzfast/kzfast/internal/logs"
)

// Releases up to 1.6.0 exit or hang if a startup step fails after the exec, and their preflight skips some steps. They
// are recognized by the configuration that their preflight returns, for which [conf.Files.IsSnapshot] is false.

// checkOlder returns an error if next is a release up to 1.6.0, and one of its startup steps would fail now.
func (r *reloader) checkOlder(ctx context.Context, next *dryrun.Plan) error {
	if next.Config.IsSnapshot() {
		return nil
	}
	if err := cmp.Or(r.profiles.checkReopen(), r.checkOutputs(), r.checkOlderStart(ctx)); err != nil {
		return fmt.Errorf("release %s could exit or hang after it has taken over: %w", next.Release, err)
	}
	return nil
}

// checkOutputs returns an error if a write that a release up to 1.6.0 makes during startup would block.
func (r *reloader) checkOutputs() error {
	if isNotifySocketFull() {
		return errors.New("the service manager does not read NOTIFY_SOCKET; try again when it responds")
	}
	if r.options.Generate != nil && isFull(unix.Stderr) { // such a release prints notes about the flags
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

// checkOlderStart tests the startup steps that the preflight of a release up to 1.6.0 skips, before a downgrade to it.
// For that it builds the configuration in this process, as a dry run does.
func (r *reloader) checkOlderStart(ctx context.Context) error {
	p := r.prepareWithin(ctx, true)
	if errors.As(p.err, new(configError)) { // the older release has its own rules, and may accept the configuration
		return nil
	}
	if p.err != nil {
		return p.err
	}
	defer p.reload.Discard()
	return cmp.Or(r.logs.CheckReader(p.cfg.Gateway.AccessLog), p.reload.CheckNetwork())
}

// olderCanResume reports whether a release up to 1.6.0 could open the access log of cfg after a rollback. Such a
// release closes a pipe at the exec, and the reader may have exited since.
func olderCanResume(cfg *conf.Config) bool {
	path, _ := accessLogOf(cfg)
	return !logs.IsNamedPipe(path) && logs.CheckAccess(path) == nil
}
