//go:build linux

package security

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The CA cannot reach the members at all. The name and its wildcard have their TXT values at one FQDN.
//
//ci:slow
func TestACMEClusterSharesAWildcardCertificate(t *testing.T) {
	t.Parallel()
	const domain = "app.example.com"
	c := harness.NewACMECluster(t, 0)
	dns := c.CA.UseDNSCommand()
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "welcome to "+r.Header.Get("X-Forwarded-Host"))
	}))
	defer backend.Close()
	c.RunCluster(c.CA.Element("acme-{ip}") + harness.Elements("service", harness.Elements(
		"name", "tenants", "accept", "https://*."+domain+"/", "accept", "https://"+domain+"/", "connect", backend.URL+"/", "type", "http.proxy",
	)+harness.Props("use-forwarded", "inject")+harness.Options("https.bind", "{ip}:{port}")))

	c.Serial(c.Members[0], "chosen-by-a-client.example.net")
	serial := c.AwaitSame("one."+domain, c.Members...)
	c.AwaitSame(domain, c.Members...)
	harness.Eventually(t, harness.Patience, func() bool { return len(dns.Calls()) == 4 }, "the records are not removed")
	c.Replace(c.Members[1])
	roots := c.CA.Roots()
	for _, m := range c.Members {
		client := &http.Client{Timeout: harness.Patience, Transport: &http.Transport{
			TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true,
			DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, m.Addr())
			},
		}}
		for _, tenant := range []string{"one." + domain, "two." + domain} {
			r, err := client.Get("https://" + tenant + "/")
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(r.Body)
			r.Body.Close()
			leaf := r.TLS.PeerCertificates[0]
			if !strings.HasPrefix(string(body), "welcome to "+tenant) || leaf.SerialNumber.String() != serial || fmt.Sprint(leaf.DNSNames) != "[*."+domain+"]" {
				t.Errorf("%s at %s: %q with certificate %v for %q", tenant, m.Name, body, leaf.SerialNumber, leaf.DNSNames)
			}
		}
		if c.Serial(m, "a.b."+domain) != "" {
			t.Error("a certificate's wildcard covers two labels")
		}
	}
	c.WantOrders(2)
	calls := dns.Calls()
	for _, call := range calls {
		value := call[strings.LastIndex(call, " "):]
		for _, action := range []string{"present", "cleanup"} {
			if len(calls) != 4 || !slices.Contains(calls, action+" _acme-challenge."+domain+"."+value) {
				t.Fatalf("want two records that are presented and removed, got %q", calls)
			}
		}
	}
}
