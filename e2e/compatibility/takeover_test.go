//go:build linux

package compatibility

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A takeover is a member whose process is replaced while its host misbehaves, and clients that echo all the while.
type takeover struct {
	*harness.Member
	t   *testing.T
	rig *harness.Rig

	// The setup, which is complete before start.
	services string // beside the echo service
	settings string // of kz:gateway
	logFile  string // see logTo
	fileless bool
	lab      *harness.Lab // nil: the member runs in the network of the test
	dial     harness.Dialer

	// The next configuration differs by these.
	nextServices, nextSettings string

	old         string // the program that it has started with
	stopClients func() error
}

func newTakeover(t *testing.T) *takeover {
	t.Helper()
	r := harness.NewRig(t, 1)
	m := r.Members[0]
	m.Program = filepath.Join(r.Dir, "kzfast")
	return &takeover{Member: m, t: t, rig: r, dial: harness.Plain}
}

func (k *takeover) path(name string) string { return filepath.Join(k.F.Dir, name) }

func (k *takeover) must(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
}

// write creates a file with its folders, and returns its path.
func (k *takeover) write(name, text string) string {
	k.t.Helper()
	k.must(os.MkdirAll(filepath.Dir(k.path(name)), 0o700))
	k.must(os.WriteFile(k.path(name), []byte(text), 0o600))
	return k.path(name)
}

// freeAddr returns an address of the member's host that nobody uses.
func (k *takeover) freeAddr() string { return k.IP + ":" + harness.Itoa(harness.FreePort()) }

// addFlags extends the member's command line.
func (k *takeover) addFlags(flags string) { k.F.Spec.Shell += `set -- "$@" ` + flags + ";" }

// runFromFlags replaces the member's command line.
func (k *takeover) runFromFlags(flags string) {
	k.fileless = true
	k.F.Spec.Shell += "set -- run " + flags + ";"
}

// runBy has a command start the member.
func (k *takeover) runBy(command string) { k.F.Spec.Shell += "exec " + command + ` "$0" "$@";` }

// unprivileged returns a command that runs another one with root's ID, which owns the folders of the tests, and without
// root's privileges.
func unprivileged(t *testing.T) string {
	t.Helper()
	setpriv := harness.Installed(t, "setpriv", "util-linux")
	if out, err := exec.Command(setpriv, "--securebits", "+noroot", "true").CombinedOutput(); err != nil {
		t.Skipf("only root can take privileges and files away from a process: %s", out)
	}
	return setpriv + " --securebits +noroot"
}

// giveAway makes a file another user's.
func (k *takeover) giveAway(path string) {
	k.t.Helper()
	k.must(errors.Join(os.Chown(path, 65534, 65534), os.Chmod(path, 0o600)))
}

// inLab gives the member a network namespace, whose eth0 has labAddress. command is for runBy, or "".
func (k *takeover) inLab(command string) *harness.Lab {
	k.t.Helper()
	lab := harness.NewLab(k.t, 1)
	k.runBy("ip netns exec " + lab.Namespace(0) + " " + command)
	k.lab, k.dial = lab, lab.Inside(0)
	return lab
}

const labAddress = "10.77.0.1"

// wildcardCluster returns a cluster element whose member has to find the address that it advertises.
func (k *takeover) wildcardCluster() string {
	return fmt.Sprintf("<cluster><name>%s</name><accept>tcp://0.0.0.0:%d</accept></cluster>", k.F.Cluster, k.F.Gossip)
}

func (k *takeover) writeConfig(services, settings string) {
	k.t.Helper()
	if !strings.Contains(settings, "kz:loops") {
		settings += harness.Elements("kz:loops", "1")
	}
	k.rig.WriteConfig(k.Member, harness.Svc("echo", "echo", "ws", "/echo", "", "")+services+"<kz:gateway>"+settings+"</kz:gateway>")
}

// start runs program, and connects the clients.
func (k *takeover) start(program string) {
	k.t.Helper()
	if _, err := os.Stat(k.Program); err != nil && os.Link(program, k.Program) != nil {
		harness.Output(k.t, exec.Command("cp", program, k.Program))
	}
	k.old = program
	k.writeConfig(k.services, k.settings)
	k.rig.LaunchAgain(k.Member)
	k.WaitFor(harness.Started, k.Began, harness.Patience)

	stop, errs := make(chan struct{}), make([]error, 3)
	var clients sync.WaitGroup
	for i := range errs {
		c, err := harness.Open(k.dial, k.Addr(), k.URI())
		k.must(err)
		k.t.Cleanup(func() { _ = c.Close() })
		clients.Go(func() { errs[i] = echoUntil(stop, c) })
	}
	k.stopClients = sync.OnceValue(func() error {
		close(stop)
		clients.Wait()
		return errors.Join(errs...)
	})
	if k.logFile != "" { // the first line opens the file again, and would create it and its folder
		harness.Eventually(k.t, harness.Patience, func() bool { return k.logsRequests(k.logFile) }, "the access log stays empty")
	}
}

// echoUntil ends with an echo that begins after stop has been closed.
func echoUntil(stop <-chan struct{}, c *harness.WSConn) error {
	for n := 0; ; n++ {
		select {
		case <-stop:
			return c.Echo("last")
		case <-time.After(50 * time.Millisecond):
		}
		if err := c.Echo(fmt.Sprint("message ", n)); err != nil {
			return err
		}
	}
}

// install puts a script in the place of the member's program. It passes a rehearsal on to program. When it is executed
// in an upgrade, it runs the commands of onExec and then program.
func (k *takeover) install(program, onExec string) {
	k.t.Helper()
	script := fmt.Sprintf("#!/bin/sh\ncase \"$*\" in\n*--rehearse=*) ;;\n*) %s;;\nesac\nexec '%s' \"$@\"\n", onExec, program)
	harness.Output(k.t, exec.Command("install", k.write("script", script), k.path("next"))) // a file that we wrote may still be open in a fork
	k.must(os.Rename(k.path("next"), k.Program))
}

// upgradeAround starts an upgrade to program, and calls meanwhile between the exec and the first instruction of program.
// It returns what outcome does.
func (k *takeover) upgradeAround(program, onExec string, meanwhile func()) (reloaded bool, err error) {
	k.t.Helper()
	k.must(syscall.Mkfifo(k.path("proceed"), 0o600))
	proceed, err := os.OpenFile(k.path("proceed"), os.O_RDWR, 0)
	k.must(err)
	k.t.Cleanup(func() { _ = proceed.Close() })
	k.install(program, fmt.Sprintf(": >'%s'; read -r word <'%s'; %s", k.path("executed"), k.path("proceed"), onExec))
	from := k.Mark()
	k.Signal(syscall.SIGHUP)
	harness.Eventually(k.t, harness.Patience, func() bool {
		_, err := os.Stat(k.path("executed"))
		return err == nil
	}, "the upgrade has not come to its exec")
	meanwhile()
	_, err = proceed.WriteString("go\n")
	k.must(err)
	return k.outcome(from)
}

// hangUp sends SIGHUP, and returns what outcome does.
func (k *takeover) hangUp() (reloaded bool, err error) {
	from := k.Mark()
	k.Signal(syscall.SIGHUP)
	return k.outcome(from)
}

// outcome waits for the first reload to end after an offset of the log. It fails if the process exits or hangs.
func (k *takeover) outcome(from int) (reloaded bool, err error) {
	refused := false
	harness.Holds(harness.Patience, func() bool {
		before, _, found := strings.Cut(k.Text(from), "ERROR not reloaded")
		reloaded, refused = strings.Contains(before, "INFO  reloaded in "), found
		return reloaded || refused || k.Ended() || k.waitsForReader()
	})
	switch {
	case reloaded || refused:
		return reloaded, nil
	case k.Ended():
		return false, fmt.Errorf("the process has exited:\n%s", k.Tail(3))
	}
	return false, fmt.Errorf("the process hangs:\n%s", k.Tail(3))
}

// waitsForReader reports whether kzfast is blocked in opening a named pipe, if the kernel tells.
func (k *takeover) waitsForReader() bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/wchan", k.Cmd.Process.Pid))
	for _, thread := range threads {
		if at, _ := os.ReadFile(thread); len(threads) > 1 && string(at) == "wait_for_partner" { // a shell has one thread
			return true
		}
	}
	return false
}

// command returns a command of program for the member.
func (k *takeover) command(program string, args ...string) *exec.Cmd {
	_, socket, _ := strings.Cut(k.Text(k.Began), "admin socket  path=")
	socket, _, _ = strings.Cut(socket, "\n")
	return exec.Command(program, append(args, "--socket", socket)...)
}

// dryRun returns what the dry run prints, and whether it passes.
func (k *takeover) dryRun() (said string, passes bool) {
	out, err := k.command(harness.Kzfast(k.t), "reload", "--dry-run").CombinedOutput()
	return string(out), err == nil
}

// reloadAsForeseen has a dry run and then a reload, and fails if they disagree or the process dies.
func (k *takeover) reloadAsForeseen() (reloaded bool, said string, err error) {
	said, passes := k.dryRun()
	reloaded, err = k.hangUp()
	if err == nil && reloaded != passes {
		err = fmt.Errorf("reloaded: %t, but the dry run said:\n%s", reloaded, said)
	}
	return reloaded, said, err
}

// logsRequests reports whether a new request shows up in a file.
func (k *takeover) logsRequests(file string) bool {
	path := fmt.Sprint("/", time.Now().UnixNano())
	_, _ = harness.Ask(k.dial, k.Addr(), "ws://"+k.Addr()+path)
	return harness.Holds(time.Second, func() bool {
		text, _ := os.ReadFile(file)
		return strings.Contains(string(text), path)
	})
}

// logTo makes the access log a regular file, and returns its path.
func (k *takeover) logTo(name string) string {
	k.t.Helper()
	k.logFile = k.write(name, "")
	k.settings += harness.Elements("kz:access.log", k.logFile)
	return k.logFile
}

// logToPipe makes the access log a named pipe, and returns a function that starts cat on it.
func (k *takeover) logToPipe() (startReader func() *harness.Process) {
	k.t.Helper()
	k.must(syscall.Mkfifo(k.path("pipe"), 0o600))
	k.settings += harness.Elements("kz:access.log", k.path("pipe"))
	return func() *harness.Process { return harness.Start(k.t, k.F.Dir, "cat", nil, "cat", k.path("pipe")) }
}
