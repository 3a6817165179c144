//go:build linux

package reload

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestReloadFollowsTheHostName(t *testing.T) {
	t.Parallel()
	if err := exec.Command("unshare", "-u", "sh", "-c", "hostname one && command -v nsenter").Run(); err != nil {
		t.Skipf("a host name of the test's own needs root, unshare, nsenter and hostname: %v", err)
	}
	r := harness.NewRig(t, 1)
	r.Spec.Shell = `exec unshare -u sh -c 'hostname one && exec "$0" "$@"' "$0" "$@";`
	m := r.Run(0, echoAt("/${hostname}"))
	m.Connect(t, "/one")
	harness.Output(t, exec.Command("nsenter", "-u", "-t", harness.Itoa(m.Cmd.Process.Pid), "hostname", "two"))
	m.Reload()
	m.Connect(t, "/two")
}

// The old address keeps working, so only the reload is a reason to look the names up again.
func TestReloadFollowsTheResolversFiles(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	zone, oldIP, newIP := r.UseDNS("ndots:5"), r.Network+".240", r.Network+".241"
	zone.Set("dns.test", oldIP)
	zone.Set("dns.test.new.test", newIP)
	hosts, resolvConf := filepath.Join(r.Dir, "hosts"), filepath.Join(r.Dir, "resolv.conf")
	noError(t, os.WriteFile(hosts, []byte(oldIP+" hosts.test\n"), 0o600))
	r.Spec.Shell = fmt.Sprintf(`exec unshare -m sh -c 'mount --bind %q /etc/hosts && mount --bind %q /etc/resolv.conf && exec "$0" "$@"' "$0" "$@";`, hosts, resolvConf)

	var services string
	reached := map[string]*atomic.Bool{"hosts": {}, "dns": {}}
	for name, isReached := range reached {
		_, port, _ := strings.Cut(harness.NewServer(t, oldIP, harness.TCPEcho).Addr, ":")
		moved := &harness.Server{T: t, Addr: newIP + ":" + port, Handle: func(c net.Conn) { isReached.Store(true); harness.TCPEcho(c) }}
		moved.Start()
		t.Cleanup(moved.Stop)
		services += harness.Svc(name, "proxy", "ws", "/"+name, "<connect>tcp://"+name+".test:"+port+"</connect>", "")
	}
	m := r.Run(0, services)
	searchNew := strings.Replace(string(harness.ReadFile(t, resolvConf)), "search .", "search new.test", 1)
	noError(t, os.WriteFile(hosts, []byte(newIP+" hosts.test # moved\n"), 0o600), os.WriteFile(resolvConf, []byte(searchNew), 0o600))
	m.Reload()
	for name, isReached := range reached {
		harness.Eventually(t, harness.Patience, func() bool {
			m.Connect(t, "/"+name).Close()
			return isReached.Load()
		}, "%s.test keeps its old address", name)
	}
}
