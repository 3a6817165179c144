//go:build linux

package compatibility

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A startStep is a step of a start that needs something from outside the process. docs/reference/reloads.md lists them.
type startStep struct {
	name  string
	setUp func(k *takeover) fault

	// After the exec:
	alarm   string // what the member raises while the fault lasts; "" if it inherits the resource
	returns bool   // the old program gets the clients back
	isNew   bool   // only the next configuration has the resource

	// If the fault is there before the upgrade:
	refused  string // what the refusal says; "" if the upgrade succeeds
	onlyLate bool   // it cannot be, or the refusal takes its 30 s
}

// A fault makes a step fail. Only spoil is required.
type fault struct {
	spoil, repair func()
	meanwhile     func() bool // reports whether an inherited resource works in spite of the fault
	afterwards    func() bool // reports whether the resource works once it has been repaired
}

const resourceMissing = "resource_missing"

var startSteps = []startStep{
	{name: "access log forbidden", setUp: forbiddenLog, alarm: resourceMissing, refused: "permission denied"},
	{name: "access log folder", setUp: lostLogFolder, alarm: resourceMissing, refused: "/logs"},
	{name: "access log pipe", setUp: pipeThatCatReads},
	{name: "access log pipe unread", setUp: pipeWithoutReader, alarm: resourceMissing},
	{name: "pprof port", setUp: takenProfilePort, alarm: resourceMissing, onlyLate: true},
	{name: "pprof socket", setUp: profileSocket},
	{name: "pprof folder", setUp: lostProfileFolder, alarm: resourceMissing},
	{name: "configuration files", setUp: lostConfiguration, alarm: resourceMissing, refused: "users.xml"},
	{name: "certificates", setUp: lostCertificates, alarm: "certificate_refused", refused: "cannot be read"},
	{name: "ACME", setUp: lostACMEStorage, alarm: resourceMissing, refused: "kz:storage"},
	{name: "directory", setUp: fileForDirectory, alarm: resourceMissing, refused: "not a directory"},
	{name: "flags", setUp: lostFilesOfFlags, refused: "--files"},
	{name: "file server", setUp: silentFileServer, alarm: resourceMissing, onlyLate: true},
	{name: "silent DNS", setUp: brokenDNS(harness.DNSSilent)},
	{name: "deleted names", setUp: brokenDNS(harness.DNSForgetful), refused: "cannot resolve"},
	{name: "addresses", setUp: lostAddress, refused: "not an address of this host"},
	{name: "advertised address", setUp: lostAdvertisedAddress},
	{name: "multicast interface", setUp: lostMulticastInterface, alarm: resourceMissing, isNew: true, refused: "feed0"},
	{name: "new UDP port", setUp: takenUDPPort, alarm: resourceMissing, isNew: true, refused: "already in use"},
	{name: "new TCP port", setUp: takenTCPPort, returns: true, isNew: true, refused: "already in use"},
	{name: "new probe port", setUp: takenProbePort, returns: true, isNew: true, refused: "already in use"},
	{name: "new cluster port", setUp: takenClusterPort, returns: true, isNew: true, refused: "already in use"},
	{name: "admin socket", setUp: unsafeAdminFolder},
	{name: "new admin socket", setUp: blockedAdminSocket, isNew: true},
	{name: "service manager", setUp: fullNotifySocket},
	{name: "standard error", setUp: fullStandardError},
}

// Each step fails in turn under connected clients, and none of them is lost.
func TestReleasesStartSteps(t *testing.T) {
	t.Parallel()
	for _, step := range startSteps {
		t.Run(step.name, func(t *testing.T) {
			t.Parallel()
			way := func(name string, test func(*testing.T)) {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					test(t)
				})
			}
			way("upgrade", func(t *testing.T) { step.failAfterExec(t, harness.Kzfast(t), false) })
			way("return", func(t *testing.T) { step.failAfterExec(t, harness.Kzfast(t), true) })
			way("from-release", func(t *testing.T) { step.failAfterExec(t, harness.Latest.Program(t), false) })
			if !step.onlyLate {
				way("foreseen", func(t *testing.T) { step.failBefore(t, harness.Kzfast(t), step.refused) })
				way("to-release", func(t *testing.T) { step.failBefore(t, harness.Latest.Program(t), step.refused) })
			}
		})
	}
}

// failAfterExec upgrades from a program to this tree, and has the fault begin after the exec. With mustReturn, the new
// process also lacks a port, so that the old program has to start again in spite of the fault.
func (s startStep) failAfterExec(t *testing.T, from string, mustReturn bool) {
	k := newTakeover(t)
	f := s.setUp(k)
	k.start(from)
	onExec, takePort := "", func() {}
	switch {
	case mustReturn && k.fileless: // its flags cannot change, so the script returns the snapshot
		onExec = `KZFAST_TAKEOVER="$KZFAST_TAKEOVER \"no port\"" exec "/proc/self/fd/${KZFAST_TAKEOVER#* }" "$@"`
	case mustReturn:
		takePort = takenTCPPort(k).spoil
	}
	k.writeNextConfig()
	reloaded, err := k.upgradeAround(harness.Kzfast(t), onExec, func() { takePort(); f.spoil() })
	k.must(err)
	if want := !mustReturn && !s.returns; reloaded != want {
		t.Fatalf("reloaded: %t, want %t", reloaded, want)
	}
	if reloaded || !s.isNew {
		s.wantRecovery(k, f)
	}
	k.wantAllClients()
}

func (k *takeover) writeNextConfig() {
	k.writeConfig(k.nextServices+k.services, k.nextSettings+k.settings)
}

// wantRecovery checks the member while the fault lasts, and after its repair.
func (s startStep) wantRecovery(k *takeover, f fault) {
	k.t.Helper()
	if f.meanwhile != nil {
		harness.Eventually(k.t, harness.Patience, f.meanwhile, "the resource has not been inherited")
	}
	if s.alarm != "" {
		k.WantAlarm(k.t, s.alarm)
	}
	if f.repair != nil {
		f.repair()
	}
	if f.afterwards != nil {
		harness.Eventually(k.t, harness.Patience, f.afterwards, "the resource has not returned")
	}
	if s.alarm != "" {
		k.WantNoAlarm(k.t, s.alarm)
	}
}

func (k *takeover) wantAllClients() {
	k.t.Helper()
	k.must(k.stopClients())
	c, err := harness.Open(k.dial, k.Addr(), k.URI())
	k.must(err)
	k.must(c.Close())
}

// failBefore has the fault begin before an upgrade from this tree to a program. The dry run must foresee the result.
func (s startStep) failBefore(t *testing.T, to, refusal string) {
	k := newTakeover(t)
	f := s.setUp(k)
	k.start(harness.Kzfast(t))
	k.writeNextConfig()
	f.spoil()
	k.install(to, "")
	reloaded, said, err := k.reloadAsForeseen()
	k.must(err)
	if reloaded != (refusal == "") || !strings.Contains(said, refusal) {
		t.Errorf("reloaded: %t, want the refusal %q:\n%s", reloaded, refusal, said)
	}
	if reloaded && f.meanwhile != nil {
		harness.Eventually(t, harness.Patience, f.meanwhile, "the resource does not work")
	}
	k.wantAllClients()
}

// However few descriptors are left, an upgrade is refused or succeeds.
func TestReleasesUpgradeWithFewFiles(t *testing.T) {
	t.Parallel()
	k := newTakeover(t)
	k.services = k.clusterAt(k.freeAddr(), "") + echoAt("udp://"+k.freeAddr(), "")
	k.settings = harness.Elements("kz:loops", "8", "kz:probe.listen", k.freeAddr(), "kz:access.log", k.path("access.log"))
	k.start(harness.Kzfast(t))
	k.install(harness.Kzfast(t), "")
	pid, open := k.Cmd.Process.Pid, k.Files()
	var original unix.Rlimit
	k.must(unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &original))
	for free := 4; ; free += 2 {
		limit := uint64(open + free)
		k.must(unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: limit, Max: original.Max}, nil))
		k.install(harness.Kzfast(t), fmt.Sprint("ulimit -n ", limit)) // Go would raise it to the hard limit
		reloaded, err := k.hangUp()
		k.must(err)
		if reloaded {
			break
		}
		if free > 100 {
			t.Fatal("the upgrade is refused although there are enough descriptors")
		}
	}
	if _, err := os.Stat(k.path("access.log")); err != nil || strings.Contains(k.Text(0), "resource missing") {
		t.Errorf("the new process lacks a resource: %v", err)
	}
	k.must(k.stopClients())
}
