//go:build linux

package compatibility

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestReleasesRegressionUpgrade(t *testing.T) {
	t.Parallel()
	checkRegressions(t,
		regression{name: "access log of another user", run: upgradeWithForbiddenLog},
		regression{name: "access log without its folder", run: upgradeWithoutLogFolder},
		regression{name: "access log read by cat", run: upgradeWithPipe},
		regression{name: "access log at a descriptor", run: upgradeTwiceWithDescriptor},
		regression{name: "profiles on a Unix socket", run: upgradeWithProfileSocket},
		regression{name: "wildcard cluster accept without an address", run: reloadWithoutAddress},
		regression{name: "file capability", run: upgradeWithCapability},
	)
}

// wantReload fails unless the dry run and the reload have the wanted result, and all clients stay.
func (k *takeover) wantReload(want bool) error {
	reloaded, said, err := k.reloadAsForeseen()
	switch {
	case err != nil:
		return err
	case reloaded != want:
		return fmt.Errorf("reloaded: %t, want %t:\n%s", reloaded, want, said)
	}
	return k.stopClients()
}

func upgradeWithForbiddenLog(t *testing.T, program string) error {
	k := newTakeover(t)
	k.runBy(unprivileged(t))
	log := k.logTo("access.log")
	k.start(program)
	k.giveAway(log)
	k.install(program, "")
	return k.wantReload(false)
}

func upgradeWithoutLogFolder(t *testing.T, program string) error {
	k := newTakeover(t)
	k.logTo("logs/access.log")
	k.start(program)
	k.must(os.RemoveAll(k.path("logs")))
	k.install(program, "")
	return k.wantReload(false)
}

func upgradeWithPipe(t *testing.T, program string) error {
	k := newTakeover(t)
	cat := k.logToPipe()()
	k.start(program)
	_, err := k.upgradeAround(program, "", func() {
		if !k.hasOpen(k.path("pipe")) {
			cat.Exit(harness.Patience)
		}
	})
	if err != nil {
		return err
	}
	if !harness.Holds(harness.Patience, func() bool { return k.logsRequests(cat.File) }) {
		return errors.New("cat gets no more lines")
	}
	return k.stopClients()
}

// hasOpen reports whether the member has a descriptor of the file at path.
func (k *takeover) hasOpen(path string) bool {
	dir := fmt.Sprintf("/proc/%d/fd/", k.Cmd.Process.Pid)
	list, err := os.ReadDir(dir)
	k.must(err)
	for _, fd := range list {
		if to, _ := os.Readlink(dir + fd.Name()); to == path {
			return true
		}
	}
	return false
}

// The path is like that of a shell's >(command).
func upgradeTwiceWithDescriptor(t *testing.T, program string) error {
	k := newTakeover(t)
	cat := k.logToPipe()()
	k.F.Spec.Shell = "exec 9>" + k.path("pipe") + ";"
	k.settings = harness.Elements("kz:access.log", "/dev/fd/9")
	k.start(program)
	for range 2 {
		from := k.Mark()
		k.ReplaceProgram()
		if reloaded, err := k.hangUp(); !reloaded {
			return errors.Join(err, errors.New("not upgraded"))
		}
		k.WaitFor(harness.Started, from, harness.Patience)
	}
	if !harness.Holds(harness.Patience, func() bool { return k.logsRequests(cat.File) }) {
		return errors.New("cat gets no more lines")
	}
	return k.stopClients()
}

func upgradeWithProfileSocket(t *testing.T, program string) error {
	k := newTakeover(t)
	k.addFlags("--pprof unix:pprof.sock")
	k.start(program)
	k.install(program, "")
	return k.wantReload(true)
}

func reloadWithoutAddress(t *testing.T, program string) error {
	k := newTakeover(t)
	lab := k.inLab("")
	k.services = k.wildcardCluster()
	k.start(program)
	lab.IP(0, "addr", "flush", "dev", "eth0")
	if err := k.wantReload(true); err != nil {
		return err
	}
	if strings.Contains(k.Text(0), "reloading with a new process") {
		return errors.New("an unchanged file has needed a new process")
	}
	return nil
}

// startOnPort80 runs a copy of program that has the capability for that port, and no other privilege.
func startOnPort80(t *testing.T, program string) *takeover {
	k := newTakeover(t)
	k.inLab(unprivileged(t))
	k.F.Port = 80
	harness.Output(t, exec.Command("cp", program, k.Program))
	k.grantCapability()
	k.start(program)
	return k
}

func (k *takeover) grantCapability() {
	setcap := harness.Installed(k.t, "setcap", "libcap2-bin")
	if out, err := exec.Command(setcap, "cap_net_bind_service=+ep", k.Program).CombinedOutput(); err != nil {
		k.t.Skipf("the file system of the tests has no capabilities: %s", out)
	}
}

func upgradeWithCapability(t *testing.T, program string) error {
	k := startOnPort80(t, program)
	harness.Output(t, k.command(program, "upgrade", program, "--watch", "10ms"))
	if err := k.stopClients(); err != nil {
		return err
	}
	k.Kill()
	k.rig.LaunchAgain(k.Member)
	harness.Holds(harness.Patience, func() bool { return k.Ended() || strings.Contains(k.Text(k.Began), harness.Started) })
	if !strings.Contains(k.Text(k.Began), harness.Started) {
		return fmt.Errorf("the next start fails:\n%s", k.Tail(2))
	}
	return nil
}

// A user who may not grant the capability drops it. The upgrade works, and
// everything that can warn does.
func TestReleasesUpgradeThatLosesACapability(t *testing.T) {
	t.Parallel()
	wantAlarmUntilGranted := func(k *takeover) {
		k.WantAlarm(k.t, "resource_missing", "port 80", "setcap cap_net_bind_service=+ep "+k.Program)
		if said, passes := k.dryRun(); !passes {
			k.t.Errorf("the dry run fails: %s", said)
		}
		k.grantCapability()
		k.WantNoAlarm(k.t, "resource_missing")
		k.must(k.stopClients())
	}
	t.Run("unprivileged user", func(t *testing.T) {
		t.Parallel()
		k := startOnPort80(t, harness.Kzfast(t))
		argv := append(strings.Fields(unprivileged(t)), harness.Kzfast(t), "upgrade", harness.Kzfast(t), "--watch", "10ms")
		out, err := k.command(argv[0], argv[1:]...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), "only root can copy the file capabilities") {
			t.Errorf("%v: %s", err, out)
		}
		wantAlarmUntilGranted(k)
	})
	t.Run("the port is given up", func(t *testing.T) {
		t.Parallel()
		k := startOnPort80(t, harness.Kzfast(t))
		argv := append(strings.Fields(unprivileged(t)), harness.Kzfast(t), "upgrade", harness.Kzfast(t), "--watch", "10ms")
		harness.Output(t, k.command(argv[0], argv[1:]...))
		k.WantAlarm(t, "resource_missing", "port 80")
		k.F.Port = 8080
		k.writeConfig(k.services, k.settings)
		_, err := k.hangUp()
		k.must(err)
		k.WantNoAlarm(t, "resource_missing")
	})
	t.Run("dry run", func(t *testing.T) {
		t.Parallel()
		k := startOnPort80(t, harness.Kzfast(t))
		for _, program := range []string{harness.Kzfast(t), harness.Latest.Program(t)} {
			k.install(program, "")
			if said, passes := k.dryRun(); !passes || !strings.Contains(said, "warning: the new binary inherits port 80") {
				t.Errorf("%s: passes: %t\n%s", program, passes, said)
			}
		}
	})
}
