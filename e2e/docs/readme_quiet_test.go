//go:build linux

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// An exampleHost is a network namespace in which members run from one file.
type exampleHost struct {
	t       *testing.T
	file    string
	command []string // command runs kzfast on the host.
}

func startExample(t *testing.T, l *harness.Lab, host int, text string, members int) exampleHost {
	t.Helper()
	dir, err := os.MkdirTemp(harness.Scratch, "host") // A folder with the test's name is too long for the admin socket.
	if err != nil {
		t.Fatal(err)
	}
	h := exampleHost{t, filepath.Join(dir, "member.xml"), l.Command(host, "/etc/hosts", "env", "XDG_RUNTIME_DIR="+dir, harness.Kzfast(t))}
	if err := os.WriteFile(h.file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for i := range members {
		n := harness.Itoa(i + 1)
		p := harness.Start(t, dir, "member-"+n, nil, slices.Concat(h.command, []string{"-config", h.file, "-D", "n=" + n})...)
		p.WaitFor(harness.Started, 0, harness.Patience)
	}
	return h
}

// says returns the output of a command, which may fail.
func (h exampleHost) says(args ...string) string {
	said, _ := exec.CommandContext(h.t.Context(), h.command[0], slices.Concat(h.command[1:], args)...).CombinedOutput() // Its status is 1 with an alarm.
	return string(said)
}

//ci:slow
func TestReadmeExampleRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	l, example := harness.NewLab(t, 2), string(harness.ReadFile(t, "../conf/examples/member.xml"))
	quiet := []exampleHost{startExample(t, l, 0, example, 1), startExample(t, l, 1, example, 2)}

	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); {
		time.Sleep(10 * time.Second)
		for i, h := range quiet {
			if said := h.says("members"); !strings.Contains(said, "Members: "+harness.Itoa(i+1)) {
				t.Fatalf("with %d member(s), kzfast members said:\n%s", i+1, said)
			}
			if said := h.says("alarms", "--format", "json"); !strings.Contains(said, `"items"`) || strings.Contains(said, `"severity"`) {
				t.Fatalf("with %d member(s), kzfast alarms said:\n%s", i+1, said)
			}
			if said := h.says("doctor", "--format", "json"); !strings.Contains(said, `"seeds"`) || strings.Contains(said, `"critical"`) {
				t.Fatalf("with %d member(s), kzfast doctor said:\n%s", i+1, said)
			}
		}
	}
}

//ci:slow
func TestSeedsBehindAFirewallRaiseAlarms(t *testing.T) {
	t.Parallel()
	harness.Installed(t, "nft", "nftables")
	l, example := harness.NewLab(t, 2), string(harness.ReadFile(t, "../conf/examples/member.xml"))
	// The member's own firewall drops the packets for a loopback seed, and another host's rejects those for a second seed.
	rule := "table ip closed { chain input { type filter hook input priority 0; tcp dport 5942 drop; }; }"
	harness.Output(t, exec.CommandContext(t.Context(), "ip", "netns", "exec", l.Namespace(0), "nft", rule))
	l.Refuse(1, 5943)
	dropped, rejected := "127.0.0.1:5942", l.Address(1)+":5943"
	h := startExample(t, l, 0, strings.NewReplacer("127.0.0.1:5943", rejected, "127.0.0.1:594${n}", l.Address(0)+":594${n}").Replace(example), 1)

	time.Sleep(time.Minute) // The alarm waits that long.
	var alarms string
	const missing = ", but a member there has never joined"
	if !harness.Holds(harness.Patience, func() bool {
		alarms = h.says("alarms")
		return strings.Contains(alarms, dropped+missing) && strings.Contains(alarms, rejected+missing)
	}) {
		t.Errorf("want alarms for %s and %s, got:\n%s", dropped, rejected, alarms)
	}
	if strings.Contains(alarms, "127.0.0.1:5941") {
		t.Errorf("an alarm for a loopback seed at which nothing listens:\n%s", alarms)
	}
}
