package demo

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// A phase is the state that the demo intends for a process.
type phase uint8

const (
	dead phase = iota
	running
	killed   // kill -9 sent
	draining // SIGTERM sent
)

// A child is a running or exited process. It belongs to the demo's goroutine.
type child struct {
	phase phase
	cmd   *exec.Cmd
	since time.Time     // when the phase began
	tail  []string      // the last lines of the log
	ended chan struct{} // closed when the process has been waited for
}

// tailLines is how much of the log is shown when a process exits unexpectedly.
const tailLines = 8

func (c *child) alive() bool { return c.phase == running }

// run starts a kzfast process that logs to name.log. One goroutine calls line for each line of output, then exited.
func (c *child) run(o *Options, r *room, name string, args []string, line func(string), exited func(error)) error {
	log, err := os.Create(r.path(name + ".log"))
	if err != nil {
		return err
	}
	out, in, err := os.Pipe()
	if err != nil {
		return errors.Join(err, log.Close())
	}
	cmd := exec.Command(o.Executable, args...)
	cmd.Stdout, cmd.Stderr = in, in
	cmd.SysProcAttr = tether()
	err = cmd.Start()
	in.Close()
	if err != nil {
		return errors.Join(fmt.Errorf("%s: %w", name, err), log.Close(), out.Close())
	}
	c.cmd, c.tail, c.ended = cmd, nil, make(chan struct{})
	c.enter(running)
	go pump(cmd, out, log, c.ended, line, exited)
	return nil
}

func (c *child) enter(p phase) { c.phase, c.since = p, time.Now() }

// pump copies a child's output to its log until the child exits.
func pump(cmd *exec.Cmd, out, log *os.File, ended chan struct{}, line func(string), exited func(error)) {
	for r := bufio.NewReader(out); ; {
		text, err := r.ReadString('\n')
		if text != "" {
			_, _ = io.WriteString(log, text)
			line(text)
		}
		if err != nil {
			break
		}
	}
	out.Close()
	log.Close()
	err := cmd.Wait()
	close(ended)
	exited(err)
}

func (c *child) pid() int { return c.cmd.Process.Pid }

// drain sends SIGTERM. A member withdraws, closes its sessions and leaves; the backend hands its clients over.
func (c *child) drain() {
	c.enter(draining)
	_ = c.cmd.Process.Signal(syscall.SIGTERM) // an exit is reported by pump
}

// finish waits for the process to exit, and kills it at the deadline.
func (c *child) finish(deadline time.Time) {
	t := time.NewTimer(time.Until(deadline))
	defer t.Stop()
	select {
	case <-c.ended:
	case <-t.C:
		_ = c.cmd.Process.Kill()
		<-c.ended
	}
}

func (c *child) recordLine(text string) {
	c.tail = append(c.tail, text)
	c.tail = c.tail[max(0, len(c.tail)-tailLines):]
}
