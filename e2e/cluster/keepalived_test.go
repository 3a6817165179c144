//go:build linux

package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

const floatingAddress = "10.0.0.100"

// A floatingSite is the network of the keepalived recipe: two members, and a third host for the backend and the clients.
type floatingSite struct {
	*harness.Lab
	dir, hosts string
	roots      *x509.CertPool
}

// recipeBlock returns the recipe's first code block in a language.
func recipeBlock(t *testing.T, language string) string {
	_, rest, _ := strings.Cut(string(harness.ReadFile(t, "../docs/recipes/keepalived.md")), "```"+language+"\n")
	block, _, _ := strings.Cut(rest, "```")
	return block
}

// newFloatingSite writes the members' files with a command line of 'kzfast new'.
func newFloatingSite(t *testing.T, command string) *floatingSite {
	store, authority := harness.MakeCertificate(t, "app.example.com")
	s := &floatingSite{Lab: harness.NewLabAt(t, 3, "10.0.0", 1), dir: filepath.Dir(store), roots: x509.NewCertPool()}
	s.roots.AppendCertsFromPEM(harness.ReadFile(t, authority))
	s.hosts = harness.HostsFile(t, s.dir, floatingAddress+" app.example.com")
	var backend *harness.Server
	s.Enter(2, func() error { backend = harness.WSBackend(t, s.Address(2), quietBackend); return nil })
	harness.Output(t, s.kzfast(0, strings.Fields(strings.Replace(command, "10.0.0.3:3000", backend.Addr, 1))[1:]...))
	return s
}

// kzfast returns a command for host i, which has an admin socket of its own.
func (s *floatingSite) kzfast(i int, args ...string) *exec.Cmd {
	run := filepath.Join(harness.Scratch, s.Namespace(i))
	if err := os.MkdirAll(run, 0o700); err != nil {
		s.T.Fatal(err)
	}
	argv := append(s.Command(i, s.hosts, "env", "XDG_RUNTIME_DIR="+run, harness.Kzfast(s.T)), args...)
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = s.dir
	return cmd
}

func (s *floatingSite) startMember(i int, name string) *harness.Process {
	p := harness.Start(s.T, s.dir, name, nil, s.kzfast(i, "-config", "member.xml", "-D", "member="+s.Address(i)).Args...)
	p.WaitFor(harness.Started, 0, harness.Patience)
	return p
}

func (s *floatingSite) dial(addr string) (net.Conn, error) {
	c, err := s.Inside(2)(addr)
	if err != nil {
		return nil, err
	}
	c.(*net.TCPConn).SetKeepAlive(false) // it would rescue a stranded client
	return tls.Client(c, &tls.Config{ServerName: "app.example.com", RootCAs: s.roots}), nil
}

func (s *floatingSite) isRefusalDiagnosed() bool {
	said, _ := s.kzfast(0, "doctor").CombinedOutput()
	if !strings.Contains(string(said), "public names") {
		s.T.Fatalf("kzfast doctor: %s", said)
	}
	return strings.Contains(string(said), "are refused at "+floatingAddress+":443")
}

// Neither a shutdown, nor the member's return, nor a drain leaves a client on a dead connection.
func TestWithKeepalived(t *testing.T) {
	t.Parallel()
	const clients = 20
	program := harness.Installed(t, "keepalived", "keepalived")
	harness.Installed(t, "curl", "curl")
	s := newFloatingSite(t, recipeBlock(t, "sh"))
	config := filepath.Join(s.dir, "keepalived.conf")
	if err := os.WriteFile(config, []byte(recipeBlock(t, "conf")), 0o600); err != nil {
		t.Fatal(err)
	}
	startKeepalived := func(i int, state string) *harness.Process {
		name := "keepalived-" + harness.Itoa(i)
		pid := filepath.Join(s.dir, name)
		p := harness.Start(t, s.dir, name, nil, s.Command(i, s.hosts, program, "--dont-fork", "--log-console", "--no-syslog", "--vrrp",
			"--use-file", config, "--pid", pid+".pid", "--vrrp_pid", pid+"-vrrp.pid")...)
		p.WaitFor("Entering "+state, 0, harness.Patience)
		return p
	}
	first := s.startMember(0, "first")
	s.startMember(1, "second")
	keepalived := startKeepalived(0, "MASTER")
	startKeepalived(1, "BACKUP")
	a := newAudience(t, clients, s.dial, "wss://app.example.com/", func(map[string]int) string { return floatingAddress + ":443" })
	if s.isRefusalDiagnosed() {
		t.Error("kzfast doctor finds fault with the recipe")
	}

	first.Signal(syscall.SIGTERM)
	a.await(t, "all back after the shutdown", func(s audienceState) bool { return s.codes[1001] == clients && s.connected == clients })
	first.Exit(harness.Patience)
	mark := keepalived.Mark()
	s.startMember(0, "restarted")
	keepalived.WaitFor("Entering BACKUP", mark, harness.Patience)

	harness.Eventually(t, harness.Patience, func() bool { return s.kzfast(1, "drain", "--deadline", "5s").Run() == nil }, "the second member does not drain")
	a.await(t, "all back after the drain", func(s audienceState) bool { return s.codes[1001] == 2*clients && s.connected == clients })
}

// Without --floating, the members serve the public name at their own addresses, which the certificate need not cover.
func TestDoctorFindsUnboundFloatingAddress(t *testing.T) {
	t.Parallel()
	s := newFloatingSite(t, strings.Replace(recipeBlock(t, "sh"), "--floating", "", 1))
	s.startMember(0, "first")
	newAudience(t, 1, s.dial, "wss://app.example.com/", func(map[string]int) string { return s.Address(0) + ":443" })
	if s.isRefusalDiagnosed() {
		t.Error("a warning about an address that may be a load balancer's")
	}
	s.IP(0, "addr", "add", floatingAddress+"/24", "dev", "eth0")
	harness.Eventually(t, harness.Patience, s.isRefusalDiagnosed, "kzfast doctor does not report the floating address")
}
