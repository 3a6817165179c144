//go:build linux

package reload

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A connection gets no further request served once its port asks for TLS, or for a certificate, that it has not shown.
func TestOldConnectionsDoNotBypassANewHandshake(t *testing.T) {
	harness.BothWays(t, func(t *testing.T) {
		site := httptest.NewServer(http.NotFoundHandler())
		defer site.Close()
		r := harness.NewRig(t, 1)
		m := r.Members[0]
		store, authority := harness.MakeCertificate(t, m.IP)
		secure := net.JoinHostPort(m.IP, harness.Itoa(harness.FreePort()))
		config := func(scheme, options string) string {
			return "<security><keystore>" + harness.Elements("type", "PEM", "file", store) + "</keystore><truststore>" +
				harness.Elements("type", "PEM", "file", authority) + "</truststore></security>" +
				harness.Svc("site", "http.proxy", scheme, "/", "<accept>https://"+secure+"/</accept><connect>"+site.URL+"/</connect>", options)
		}
		r.Run(0, config("http", ""))
		plain, err := net.Dial("tcp4", m.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer plain.Close()
		anonymous, err := tls.Dial("tcp4", secure, &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		defer anonymous.Close()
		served := func(c net.Conn) bool {
			_ = c.SetDeadline(harness.Deadline())
			_, _ = fmt.Fprintf(c, "HEAD / HTTP/1.1\r\nHost: %s\r\n\r\n", c.RemoteAddr())
			response, err := http.ReadResponse(bufio.NewReader(c), &http.Request{Method: http.MethodHead})
			return err == nil && response.Body.Close() == nil
		}
		if !served(plain) || !served(anonymous) {
			t.Fatal("not served before the reload")
		}
		r.WriteConfig(m, config("https", harness.Options("ssl.verify-client", "required")))
		m.Reload()
		if served(plain) {
			t.Error("a plain connection is served at a TLS port")
		}
		if served(anonymous) {
			t.Error("a connection without a certificate is served where one is required")
		}
	})
}
