//go:build linux

package illness

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// haproxyConfig has the options with which HAProxy notices most. It checks each server every second, judges it by its responses
// to clients too, and retries a refused connection at another server. A failing backend passes the check.
const haproxyConfig = `
global
  nbthread 1
  maxconn 4000
defaults
  mode http
  timeout connect 5s
  timeout client 2m
  timeout server 2m
listen site
  bind %s
  balance %s
  option httpchk
  http-check expect status 426
  option redispatch 1
  default-server check inter 1s observe layer7 error-limit 10 on-error mark-down
`

// StartHAProxy starts a site in which HAProxy balances the backends. The policy is its algorithm, such as leastconn.
func StartHAProxy(t *testing.T, o Options) *Site {
	t.Helper()
	program, dir, network := harness.Installed(t, "haproxy", "haproxy"), harness.TestFolder(t), harness.FreeNetwork(t)
	s, port := newSite(t, network, o), harness.FreePort()
	front := fmt.Sprintf("%s.100:%d", network, port)
	s.setAddresses(fmt.Sprintf("ws://balancer.example.com:%d/echo", port), []string{front})
	config := fmt.Appendf(nil, haproxyConfig, front, o.Policy)
	for i, backend := range s.backends {
		config = fmt.Appendf(config, "  server backend-%d %s\n", i+1, backend.server.Addr)
	}
	file := filepath.Join(dir, "haproxy.cfg")
	if err := os.WriteFile(file, config, 0o600); err != nil {
		t.Fatal(err)
	}
	haproxy := harness.Start(t, dir, "haproxy", nil, program, "-db", "-f", file)
	if !harness.Holds(harness.Patience, func() bool { return haproxy.Ended() || s.Visit(Ordinary, 0).Err == nil }) || haproxy.Ended() {
		t.Fatalf("HAProxy does not serve:\n%s", haproxy.Tail(10))
	}
	return s
}
