//go:build linux

package reload

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// The next process parses the verified chain of each client again, including a CA that Go's own parser rejects.
func TestClientOfCAWithMappedConstraintSurvivesUpgrade(t *testing.T) {
	key, until := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), time.Now().AddDate(1, 0, 0)
	excludesMapped := slices.Concat([]byte{0x30, 38, 0xa1, 36, 0x30, 34, 0x87, 32}, net.ParseIP("::ffff:0:0"), []byte(net.CIDRMask(96, 128)))
	ca := &x509.Certificate{
		Subject: pkix.Name{CommonName: "CA"}, NotAfter: until, IsCA: true, BasicConstraintsValid: true,
		ExtraExtensions: []pkix.Extension{{Id: []int{2, 5, 29, 30}, Critical: true, Value: excludesMapped}},
	}
	issue := func(c *x509.Certificate) []byte {
		return testkit.Must(x509.CreateCertificate(rand.Reader, c, ca, key.Public(), key))
	}
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: issue(ca)}), 0o600); err != nil {
		t.Fatal(err)
	}
	r := harness.NewRig(t, 1)
	store, _ := harness.MakeCertificate(t, r.Members[0].IP)
	at := net.JoinHostPort(r.Members[0].IP, harness.Itoa(harness.FreePort()))
	m := r.Run(0, harness.Elements("security", harness.Elements("keystore", harness.Elements("file", store)))+
		harness.Svc("plain", "echo", "ws", "/", "", "")+
		harness.Elements("service", harness.Elements("name", "mutual", "accept", "ssl://"+at, "type", "echo")+
			harness.Options("ssl.verify-client", "required", "kz:client.ca-file", caFile)))

	own := tls.Certificate{Certificate: [][]byte{issue(&x509.Certificate{Subject: pkix.Name{CommonName: "joe"}, NotAfter: until})}, PrivateKey: key}
	c, err := tls.Dial("tcp4", at, &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{own}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	echo := func(when string) {
		c.SetDeadline(harness.Deadline())
		io.WriteString(c, "x")
		if _, err := c.Read(make([]byte, 1)); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
	}
	echo("at first")
	upgrade(m)
	echo("after the upgrade")
	m.Reload()
	echo("after a reload, which checks the chain again")
}
