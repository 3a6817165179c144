//go:build linux

package harness

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// A Process is a child of the test with its output in a file.
type Process struct {
	T    *testing.T
	Name string
	Cmd  *exec.Cmd
	File string        // standard output and error together
	Done chan struct{} // closed when it has ended

	orphans bool // its process group outlived it; valid once done is closed
}

// forker runs its functions on one thread that lives as long as the test
// binary: the kernel ends a child when the thread that started it ends.
var forker = sync.OnceValue(func() chan<- func() {
	work := make(chan func())
	go func() {
		runtime.LockOSThread()
		for fn := range work {
			fn()
		}
	}()
	return work
})

// Start runs a command whose end comes with the test's at the latest, as does that of its children. Its
// output is appended to dir/name.log. A fault that a checked build reports there fails the test.
func Start(t *testing.T, dir, name string, env []string, argv ...string) *Process {
	t.Helper()
	return StartWith(t, dir, name, func(cmd *exec.Cmd) { cmd.Env = append(cmd.Env, env...) }, argv...)
}

// StartWith is [Start] for a command that prepare changes first, for example to give it pipes or another user.
func StartWith(t *testing.T, dir, name string, prepare func(*exec.Cmd), argv ...string) *Process {
	t.Helper()
	p := &Process{T: t, Name: name, File: filepath.Join(dir, name+".log"), Done: make(chan struct{})}
	out, err := os.OpenFile(p.File, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	p.Cmd = exec.Command(argv[0], argv[1:]...)
	p.Cmd.Dir, p.Cmd.Stdout, p.Cmd.Stderr = dir, out, out
	// A GOGC that is meant for compilers would turn off the gateway's own tuning, and distort every measurement of memory.
	p.Cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "GOGC=") })
	p.Cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	prepare(p.Cmd)
	started := make(chan error)
	forker() <- func() { started <- p.Cmd.Start() }
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	go p.reap()
	t.Cleanup(func() {
		p.killGroup()
		if fault := p.checkedFault(); fault != "" {
			t.Errorf("%s: %s", name, fault)
		}
	})
	return p
}

// reap is the goroutine that waits for the process; kill waits for it.
func (p *Process) reap() {
	_ = p.Cmd.Wait()
	p.orphans = syscall.Kill(-p.Cmd.Process.Pid, 0) == nil
	close(p.Done)
}

func (p *Process) Signal(s syscall.Signal) {
	p.T.Helper()
	if err := p.Cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		p.T.Errorf("%s: %v: %v", p.Name, s, err)
	}
}

func (p *Process) Ended() bool {
	select {
	case <-p.Done:
		return true
	default:
		return false
	}
}

// Kill ends the process as kill -9 does and waits until it is gone.
func (p *Process) Kill() {
	_ = p.Cmd.Process.Kill()
	<-p.Done
}

// killGroup kills the process and the children that it leaves behind. A group that was empty is not
// signalled, because its ID may have been reused.
func (p *Process) killGroup() {
	p.Kill()
	if p.orphans {
		_ = syscall.Kill(-p.Cmd.Process.Pid, syscall.SIGKILL)
	}
}

// Exit waits for the end of the process and answers its status.
func (p *Process) Exit(within time.Duration) int {
	p.T.Helper()
	select {
	case <-p.Done:
		return p.Cmd.ProcessState.ExitCode()
	case <-time.After(within):
		p.T.Fatalf("%s still runs after %v", p.Name, within)
		return -1
	}
}

// Text is what the process has written, from byte offset from on.
func (p *Process) Text(from int) string {
	b, err := os.ReadFile(p.File)
	if err != nil || from > len(b) {
		return ""
	}
	return string(b[from:])
}

// Mark is the present length of the output, for use as an offset.
func (p *Process) Mark() int { return len(p.Text(0)) }

// WaitFor waits until the output behind offset from contains part.
func (p *Process) WaitFor(part string, from int, within time.Duration) {
	p.T.Helper()
	Eventually(p.T, within, func() bool {
		return strings.Contains(p.Text(from), part) || p.Ended()
	}, "%s: no line with %q", p.Name, part)
	if !strings.Contains(p.Text(from), part) {
		p.T.Fatalf("%s ended without a line with %q:\n%s", p.Name, part, p.Tail(10))
	}
}

// Tail is the last n lines of the output.
func (p *Process) Tail(n int) string {
	lines := strings.Split(strings.TrimSuffix(p.Text(0), "\n"), "\n")
	return strings.Join(lines[max(len(lines)-n, 0):], "\n")
}

// Resident is the resident memory of the process in bytes.
func (p *Process) Resident() int64 {
	p.T.Helper()
	b, err := os.ReadFile(filepath.Join("/proc", Itoa(p.Cmd.Process.Pid), "statm"))
	if err != nil {
		p.T.Fatal(err)
	}
	fields := bytes.Fields(b)
	return Atoi(p.T, string(fields[1])) * int64(os.Getpagesize())
}

// Files is the number of open descriptors of the process.
func (p *Process) Files() int {
	p.T.Helper()
	list, err := os.ReadDir(filepath.Join("/proc", Itoa(p.Cmd.Process.Pid), "fd"))
	if err != nil {
		p.T.Fatal(err)
	}
	return len(list)
}
