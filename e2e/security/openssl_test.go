//go:build linux

package security

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestWithOpenSSL agrees on each cipher suite that a member offers, one after the other. Its
// key store has two certificates for the host, as the suites of TLS 1.2 ask for a type of key.
func TestWithOpenSSL(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	ip := r.Members[0].IP
	store, authority := harness.MakeCertificate(t, ip)
	rsa := filepath.Join(r.Dir, "rsa.pem")
	harness.Output(t, exec.Command(harness.Installed(t, "openssl", "openssl"), "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", rsa+".key", "-out", rsa,
		"-days", "2", "-subj", "/CN=e2e", "-addext", "subjectAltName=IP:"+ip))
	for file, more := range map[string]string{store: string(harness.ReadFile(t, rsa)) + string(harness.ReadFile(t, rsa+".key")), authority: string(harness.ReadFile(t, rsa))} {
		if err := os.WriteFile(file, append(harness.ReadFile(t, file), more...), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	m := r.Run(0, harness.Svc("echo", "echo", "wss", "/echo", "", "")+"<security><keystore><file>"+store+"</file></keystore></security>")
	for option, ciphers := range map[string][]string{
		"-tls1_3 -ciphersuites": {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"},
		"-tls1_2 -cipher": {
			"ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384", "ECDHE-ECDSA-CHACHA20-POLY1305",
			"ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-RSA-AES256-GCM-SHA384", "ECDHE-RSA-CHACHA20-POLY1305",
		},
	} {
		for _, cipher := range ciphers {
			t.Run(cipher, func(t *testing.T) {
				c := harness.NewSClient(t, m.Addr(), authority, option, cipher)
				if want := "Cipher is " + cipher; !strings.Contains(c.Text(0), want) {
					t.Errorf("no %q in\n%s", want, c.Text(0))
				}
			})
		}
	}
}
