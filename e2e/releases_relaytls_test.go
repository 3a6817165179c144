//go:build linux

package e2e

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

	"github.com/kzfast/kzfast/admin/api"
	"github.com/kzfast/kzfast/client"
)

// Members of two releases relay clients with certificates to one another, although they prove in different ways that they may.
func TestReleasesRelayOverTLS(t *testing.T) {
	t.Parallel()
	besideEach(t, relayOverTLS)
}

func relayOverTLS(t *testing.T, old string) {
	const host = "gw.example.com"
	r := newRig(t, 2)
	r.members[0].program = old
	r.settings = elements("kz:key-file", clusterKey(t))
	make := exec.Command(kzfast(t), "certs", "--make", host, r.members[0].ip, r.members[1].ip)
	make.Dir = r.dir
	if out, err := make.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	pair, ca := filepath.Join(r.dir, host+".pem"), filepath.Join(r.dir, host+"-ca.pem")
	port := freePort()
	verify := options("wss.bind", fmt.Sprintf("{ip}:%d", port), "ssl.verify-client", "required")
	public := fmt.Sprintf("wss://%s:%d/echo", host, port)
	r.runCluster("<service><name>balancer</name><accept>" + public + "</accept><type>balancer</type><properties><kz:balancer.mode>relay</kz:balancer.mode>" +
		"<kz:balancer.policy>round-robin</kz:balancer.policy></properties>" + verify + "</service>" +
		fmt.Sprintf("<service><name>echo</name><accept>wss://{ip}:%d/echo</accept><balance>%s</balance><type>echo</type>%s</service>", port, public, verify) +
		"<security><keystore><file>" + pair + "</file></keystore><truststore><file>" + ca + "</file></truststore></security>")
	for i, m := range r.members {
		m.waitFor("member: "+r.members[1-i].id(), 0, patience)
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
	served := func(m *member) int {
		var there api.List[api.Session]
		(&operator{m.adminSocket(), t, "http://member/api/v1/"}).do("GET sessions?member=self&limit=1000", &there)
		return len(there.Items)
	}
	for i, m := range r.members {
		other := r.members[1-i]
		before := served(other)
		for range 6 { // half of them are for the other member
			c, err := client.Dial(r.ctx, public, client.Options{
				TLS: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{id}},
				LookupNetIP: func(context.Context, string) ([]netip.Addr, error) {
					return []netip.Addr{netip.MustParseAddr(m.ip)}, nil
				},
				DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
					return new(net.Dialer).DialContext(ctx, network, fmt.Sprintf("%s:%d", m.ip, port))
				},
			})
			if err != nil {
				t.Fatalf("%s: %v", m.name, err)
			}
			defer c.Close(1000, "")
			(&visit{Conn: c, r: r}).echo("hello")
		}
		if served(other) == before {
			t.Errorf("%s has relayed nobody to %s", m.name, other.name)
		}
	}
}
