//go:build linux

package security

import (
	"bytes"
	"compress/gzip"
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Each member logs at the level debug while it orders, sends or receives the key.
func TestSharedPrivateKeysAreNeverShown(t *testing.T) {
	t.Parallel()
	host := acmeHosts[0]
	c := harness.NewACMECluster(t, 0, host)
	c.Serve(host)
	for _, m := range c.Members {
		callAPI(t, m, http.MethodPut, "levels", `{"level":"debug"}`)
	}
	c.AwaitSame(host, c.Members...)
	var files []string
	harness.Eventually(t, harness.Patience, func() bool {
		files, _ = filepath.Glob(c.Storage(c.Members[0]) + "/certificates/*/*/*.key")
		return len(files) == 1
	}, "the key is not stored")
	secrets := encodingsOfKey(t, harness.ReadFile(t, files[0]))

	for _, m := range c.Members {
		shown := map[string]string{"support bundle": supportBundle(t, m), "log": m.Text(0), "API": ""}
		for _, path := range []string{"certificates", "cluster", "services", "config", "config/diff", "events", "alarms", "jmx", "log", "pulse"} {
			shown["API"] += callAPI(t, m, http.MethodGet, path, "")
		}
		for place, text := range shown {
			if !strings.Contains(text, "certificate received") && !strings.Contains(text, "certificate obtained") {
				t.Errorf("the %s of %s does not mention the certificate", place, m.Name)
			}
			for encoding, secret := range secrets {
				if strings.Contains(text, secret) {
					t.Errorf("the %s of %s has the private key as %s", place, m.Name, encoding)
				}
			}
		}
	}
}

// encodingsOfKey returns the forms that a key file would take in a log line or in JSON.
func encodingsOfKey(t *testing.T, file []byte) map[string]string {
	block, _ := pem.Decode(file)
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	scalar, err := key.(*ecdsa.PrivateKey).Bytes()
	if err != nil {
		t.Fatal(err)
	}
	line := bytes.Split(file, []byte("\n"))[1]
	return map[string]string{
		"PEM": string(line), "base64": base64.StdEncoding.EncodeToString(file[:90]), "hex": hex.EncodeToString(line),
		"a byte slice": strings.Trim(fmt.Sprint(line), "[]"), "a scalar": hex.EncodeToString(scalar),
	}
}

func callAPI(t *testing.T, m *harness.Member, method, path, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://member/api/v1/"+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	r, err := m.AdminSocket().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %s, %v: %s", method, path, r.Status, err, text)
	}
	return string(text)
}

// supportBundle returns the uncompressed archive.
func supportBundle(t *testing.T, m *harness.Member) string {
	file := filepath.Join(t.TempDir(), "support.tar.gz")
	m.Command("support", "--output", file)
	z, err := gzip.NewReader(bytes.NewReader(harness.ReadFile(t, file)))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(z)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
