package gateway

import (
	"crypto/tls"
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Members have certificates of an authority that gives none for clients, as the public ones. Clients with certificates of their
// own are relayed all the same where the members have a key, and log in by them there.
func TestRelayToVerifyingMember(t *testing.T) {
	t.Parallel()
	ips, gossip, port := [2]string{"127.0.62.21", "127.0.62.22"}, freeport.New(t), freeport.New(t)
	own, friend := testkit.ServerIdentity("balancer.example.com", ips[0], ips[1]), testkit.NewIdentity("friend")
	file := filepath.Join(t.TempDir(), "cluster.key")
	if err := os.WriteFile(file, []byte(base64.StdEncoding.EncodeToString(make([]byte, 32))), 0o600); err != nil {
		t.Fatal(err)
	}
	p := &pair{t: t, ips: ips, port: port}
	for i, ip := range ips {
		services := strings.NewReplacer("ws://", "wss://", "ws.bind>", "wss.bind>",
			"<type>balancer</type>", "<type>balancer</type><properties><kz:balancer.policy>random</kz:balancer.policy></properties>",
			"<accept-options>", "<accept-options><ssl.verify-client>required</ssl.verify-client>",
			"<type>echo</type>", "<type>echo</type><accept-options><ssl.verify-client>required</ssl.verify-client></accept-options>"+ofThem,
		).Replace(balanced(ip, port, "echo"))
		p.gs[i] = startWith(t, new(testkit.Log), clusterOf(ip, gossip, "<kz:key-file>"+file+"</kz:key-file>", hostPort(ips[0], gossip))+
			"<security>"+store(t, "keystore", own)+store(t, "truststore", friend)+machines+"</security>"+services)
	}
	for i := range p.gs {
		p.eventuallyOffers(i, 0, 1)
	}
	p.connectUntilEachServes(1, func() {
		config := showing(own, friend)
		config.ServerName = "balancer.example.com"
		mustEcho(t, ips[0], "wss://"+hostPort("balancer.example.com", port)+"/echo", plainClient, func(o *client.Options) { o.TLS = config })
	})
	// Saying that one is a member opens nothing.
	for _, as := range []string{"http/1.1", trust.MemberProtocol} {
		config := showing(own, friend)
		config.MaxVersion, config.NextProtos = tls.VersionTLS12, []string{as, "http/1.1"} // in 1.3 the client would only hear of it later
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &friend.Cert, nil }
		c, err := tls.Dial("tcp", hostPort(ips[1], port), config)
		if err == nil {
			c.Close()
		}
		if (err == nil) != (as == "http/1.1") {
			t.Errorf("a client that offers %s: %v", as, err)
		}
	}
}
