//go:build linux

package proxy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// TestWithRedisOverTLS speaks to a Redis that wants TLS and a client certificate. Both
// sides have the same one, which is its own authority.
func TestWithRedisOverTLS(t *testing.T) {
	t.Parallel()
	path, openssl := harness.Installed(t, "redis-server", "redis-server"), harness.Installed(t, "openssl", "openssl")
	r := harness.NewRig(t, 1)
	ip, port := r.Network+".240", harness.Itoa(harness.FreePort())
	key, cert, both := filepath.Join(r.Dir, "key.pem"), filepath.Join(r.Dir, "cert.pem"), filepath.Join(r.Dir, "both.pem")
	if out, err := exec.Command(openssl, "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1",
		"-subj", "/CN=redis", "-addext", "subjectAltName=IP:"+ip, "-keyout", key, "-out", cert).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	redis := harness.Start(t, r.Dir, "redis", nil, path, "--bind", ip, "--port", "0", "--tls-port", port, "--save", "", "--appendonly", "no",
		"--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert)
	redis.WaitFor("eady to accept connections", 0, harness.Patience)
	var store []byte
	for _, file := range []string{cert, key} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		store = append(store, text...)
	}
	if err := os.WriteFile(both, store, 0o600); err != nil {
		t.Fatal(err)
	}
	m := r.Run(0, "<security><keystore>"+harness.Elements("type", "PEM", "file", both)+"</keystore><truststore>"+harness.Elements("type", "PEM", "file", cert)+"</truststore></security>"+
		harness.ProxyTo("/redis", "ssl://"+ip+":"+port))
	c := newRESP(t, m)
	big := strings.Repeat("0123456789abcdef", 1<<16)
	if got := c.do("SET", "big", big); got != "+OK" {
		t.Fatalf("SET: %.60q", got)
	}
	if got := c.do("GET", "big"); got != "$"+big {
		t.Errorf(integrity.Marker+"GET: %.60q of %d bytes", got, len(got))
	}
}
