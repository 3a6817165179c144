//go:build linux

package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// javaPort matches the lines of KAAZING Gateway's log that a plain log does without.
var javaPort = regexp.MustCompile(`HttpBalancerService|exception|quiesce|standalone:0|Members \[|Member (Added|Removed)|Current |ing services| is down|(?m)^\s`)

// readUntil appends the output of p to log until that contains text.
func readUntil(p *process, log, text string) string {
	p.t.Helper()
	for !strings.Contains(log, text) {
		log += p.waitFor("\n")
	}
	return log
}

func TestPlainLogHasOneLineForEachEventOfACluster(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	s := newShell(t)
	gossip := []int{freeport.New(t), freeport.New(t), freeport.New(t)}
	own := []int{freeport.New(t), freeport.New(t), freeport.New(t)}
	public := freeport.New(t)
	start := func(i int) *process {
		file := filepath.Join(s.dir, fmt.Sprintf("member-%d.xml", i))
		text := fmt.Sprintf(`<gateway-config>
			<cluster><name>plain</name><accept>tcp://127.0.0.1:%[1]d</accept><connect>tcp://127.0.0.1:%[2]d</connect>
				<connect>tcp://127.0.0.1:%[5]d</connect><connect>tcp://127.0.0.1:%[6]d</connect></cluster>
			<service><name>front</name><accept>ws://127.0.0.1:%[3]d/echo</accept><type>balancer</type>
				<accept-options><tcp.bind>127.0.0.1:%[7]d</tcp.bind></accept-options></service>
			<service><name>echo</name><accept>ws://127.0.0.1:%[4]d/echo</accept><balance>ws://127.0.0.1:%[3]d/echo</balance><type>echo</type></service>
			</gateway-config>`, gossip[i], gossip[0], public, own[i], gossip[1], gossip[2], freeport.New(t))
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return launchCommand(t, false, s.command("--config", file))
	}
	member := func(i int) string { return fmt.Sprintf("Cluster member tcp://127.0.0.1:%d", gossip[i]) }

	first := start(0)
	log := readUntil(first, "", "Started server successfully")
	leaver := start(1)
	log = readUntil(first, log, "INFO  "+member(1)+" is now online  members=2")
	leaver.waitFor("Started server successfully")
	leaver.signal(syscall.SIGTERM)
	log = readUntil(first, log, "INFO  "+member(1)+" has gone down  reason=left  members=1")
	victim := start(2)
	log = readUntil(first, log, "INFO  "+member(2)+" is now online  members=2")
	log = readUntil(first, log, fmt.Sprintf(":%d/echo", own[2])) // in the balancer's target list
	victim.signal(syscall.SIGKILL)
	log = readUntil(first, log, "WARN  "+member(2)+" has gone down  reason=failed  members=1")
	first.signal(syscall.SIGTERM)
	log += first.rest()

	for _, once := range []string{"Starting server", "service bound  service=echo", member(2) + " has", "Stopping server", "Stopped server successfully"} {
		if n := strings.Count(log, once); n != 1 {
			t.Errorf("%q stands %d times", once, n)
		}
	}
	if found := javaPort.FindString(log); found != "" {
		t.Errorf("the log has %q", found)
	}
	if t.Failed() {
		t.Log(log)
	}
}

func TestGatewayWithoutAFileLogsPlainly(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	addr := freeport.At(t, "127.0.0.1")
	args := []string{"run", "--behind", "tcp://" + freeport.At(t, "127.0.0.1"), "--front", "ws://" + addr + "/"}
	taken, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	log := s.expect(exitFailed, "ERROR server not started  err=", args...)
	_ = taken.Close()

	p := launchCommand(t, false, s.command(args...))
	log = readUntil(p, log, "INFO  serving ws://"+addr)
	log = readUntil(p, log, "Started server successfully")
	p.signal(syscall.SIGTERM)
	if log += p.rest(); javaPort.MatchString(log) {
		t.Errorf("the log has %q:\n%s", javaPort.FindString(log), log)
	}
}
