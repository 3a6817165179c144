//go:build linux

package compatibility

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// Members of two releases relay clients with certificates to one another.
func TestReleasesRelayOverTLS(t *testing.T) {
	t.Parallel()
	old := harness.Latest.Program(t)
	const host = "gw.example.com"
	r := harness.NewRig(t, 2)
	r.Members[0].Program = old
	r.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	make := exec.Command(harness.Kzfast(t), "certs", "--make", host, r.Members[0].IP, r.Members[1].IP)
	make.Dir = r.Dir
	if out, err := make.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	pair, ca := filepath.Join(r.Dir, host+".pem"), filepath.Join(r.Dir, host+"-ca.pem")
	port := harness.FreePort()
	verify := harness.Options("wss.bind", fmt.Sprintf("{ip}:%d", port), "ssl.verify-client", "required")
	public := fmt.Sprintf("wss://%s:%d/echo", host, port)
	r.RunCluster("<service><name>balancer</name><accept>" + public + "</accept><type>balancer</type><properties><kz:balancer.mode>relay</kz:balancer.mode>" +
		"<kz:balancer.policy>round-robin</kz:balancer.policy></properties>" + verify + "</service>" +
		fmt.Sprintf("<service><name>echo</name><accept>wss://{ip}:%d/echo</accept><balance>%s</balance><type>echo</type>%s</service>", port, public, verify) +
		"<security><keystore><file>" + pair + "</file></keystore><truststore><file>" + ca + "</file></truststore></security>")
	for i, m := range r.Members {
		m.WaitFor("member: "+r.Members[1-i].ID(), 0, harness.Patience)
	}
	id, err := tls.LoadX509KeyPair(pair, pair)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	text, err := os.ReadFile(ca)
	if err != nil || !roots.AppendCertsFromPEM(text) {
		t.Fatal(err)
	}
	served := func(m *harness.Member) int {
		var there api.List[api.Session]
		(&harness.Operator{Client: m.AdminSocket(), T: t, Base: "http://member/api/v1/"}).Request("GET sessions?member=self&limit=1000", &there)
		return len(there.Items)
	}
	for i, m := range r.Members {
		other := r.Members[1-i]
		before := served(other)
		for range 6 { // half of them are for the other member
			c, err := client.Dial(r.Ctx, public, client.Options{
				TLS: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{id}},
				LookupNetIP: func(context.Context, string) ([]netip.Addr, error) {
					return []netip.Addr{netip.MustParseAddr(m.IP)}, nil
				},
				DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
					return new(net.Dialer).DialContext(ctx, network, fmt.Sprintf("%s:%d", m.IP, port))
				},
			})
			if err != nil {
				t.Fatalf("%s: %v", m.Name, err)
			}
			defer c.Close(1000, "")
			(&harness.Visit{Conn: c, R: r}).Echo("hello")
		}
		if served(other) == before {
			t.Errorf("%s has relayed nobody to %s", m.Name, other.Name)
		}
	}
}
