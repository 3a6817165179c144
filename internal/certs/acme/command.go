package acme

import (
	"context"
	"fmt"
	"log/slog"
	"os/exec"
	"strings"
	"time"
)

// maxOutput is how many bytes at the end of a command's output are logged.
const maxOutput = 4 << 10

// A txtRecord is the response to one DNS-01 challenge. It is stored until it has been removed from DNS.
type txtRecord struct {
	FQDN  string `json:"fqdn"` // with the final dot
	Value string `json:"value"`
}

// A command is the operator's program that changes DNS. It is called like the exec provider of lego:
//
//	PROGRAM present|cleanup FQDN VALUE
type command struct {
	path     string
	timeout  time.Duration
	log      *slog.Logger
	running  chan struct{} // one run at a time, since a script may rewrite a whole zone
	starting chan struct{} // a lock, held while the program is being started and by [Manager.HoldCommands]
}

func newCommand(path string, timeout time.Duration, log *slog.Logger) *command {
	return &command{path: path, timeout: timeout, log: log, running: make(chan struct{}, 1), starting: make(chan struct{}, 1)}
}

// shareQueue serializes c with the command of the previous configuration, whose cleanups can outlast the reload.
func (c *command) shareQueue(previous *command) {
	c.running, c.starting = previous.running, previous.starting
}

// HoldCommands keeps the DNS command from starting until release is called. During an upgrade, it would inherit the
// sockets that are meant for the new process. A command that is already running goes on.
func (m *Manager) HoldCommands() (release func()) {
	c := m.issuer.command
	c.starting <- struct{}{}
	return func() { <-c.starting }
}

// start starts cmd as soon as commands are not held.
func (c *command) start(ctx context.Context, cmd *exec.Cmd) error {
	select {
	case c.starting <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-c.starting }()
	return cmd.Start()
}

// run calls the program without a shell. When ctx or the timeout ends, it kills the program and its children. Output
// may hold credentials, so it goes to the log and not into the error, which other members and the admin API repeat.
func (c *command) run(ctx context.Context, action string, r txtRecord) error {
	select {
	case c.running <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-c.running }()
	limited, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()

	var output tail
	cmd := exec.CommandContext(limited, c.path, action, r.FQDN, r.Value)
	cmd.Stdout, cmd.Stderr = &output, &output
	cancelWithChildren(cmd)
	cmd.WaitDelay = time.Second // a child in the background may keep the output open
	err := c.start(limited, cmd)
	if err == nil {
		err = cmd.Wait()
	}
	switch {
	case cmd.ProcessState != nil && cmd.ProcessState.Success():
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case limited.Err() != nil:
		err = fmt.Errorf("no exit within %v; raise <kz:dns-timeout> if it needs longer", c.timeout)
	}
	c.log.Warn("DNS command failed", "command", c.path, "action", action, "record", r.FQDN, "err", err, "output", strings.TrimSpace(string(output)))
	return fmt.Errorf("%s %s %s: %w", c.path, action, r.FQDN, err)
}

// A tail keeps the last maxOutput bytes that are written to it.
type tail []byte

// Write implements [io.Writer].
func (t *tail) Write(p []byte) (int, error) {
	*t = append(*t, p...)
	*t = (*t)[max(0, len(*t)-maxOutput):]
	return len(p), nil
}
