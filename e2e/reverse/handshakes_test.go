//go:build linux

package reverse

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// Clients keep arriving through the tunnel, and their TLS handshakes overlap. The inner gateway's upgrade cuts none.
func TestUpgradeKeepsTLSHandshakesInATunnel(t *testing.T) {
	harness.ByExec(t, testUpgradeKeepsTLSHandshakesInATunnel)
}

func testUpgradeKeepsTLSHandshakesInATunnel(t *testing.T) {
	g := perimeter.NewGatehouse(t)
	at, by := g.RawAddr(g.Outer), perimeter.BySocks("socks://"+g.Outer.IP, g.Place)
	store, authority := harness.MakeCertificate(t, g.Outer.IP)
	echo := harness.Elements("service", harness.Elements("name", "echo", "accept", "wss://"+at+"/echo", "type", "echo", "accept-options", by("tcp")))
	g.Open(by.Outward("tcp://"+at, "tcp://"+at, ""), echo+g.PemStores(store, authority))
	config := &tls.Config{RootCAs: x509.NewCertPool(), VerifyConnection: func(tls.ConnectionState) error {
		time.Sleep(100 * time.Millisecond) // a distant client
		return nil
	}}
	config.RootCAs.AppendCertsFromPEM(harness.ReadFile(t, authority))
	dial := func(addr string) (net.Conn, error) { return tls.Dial("tcp4", addr, config) }

	var clients sync.WaitGroup
	upgraded := make(chan struct{})
	defer clients.Wait()
	defer close(upgraded)
	clients.Go(func() {
		for range 400 {
			clients.Go(func() {
				c, err := harness.Open(dial, at, "wss://"+at+"/echo")
				if err == nil {
					defer c.Close()
					err = c.Echo("hello")
				}
				if err != nil {
					t.Error(err)
				}
			})
			select {
			case <-upgraded:
				return
			case <-time.After(30 * time.Millisecond):
			}
		}
	})
	g.ReloadUnnoticed(g.Inner)
}
