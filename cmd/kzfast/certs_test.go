package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func member(t *testing.T, security string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "member.xml")
	body := `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">
<service><name>p</name><accept>http://127.0.0.1:8001/</accept><connect>https://127.0.0.1:8002/</connect><type>http.proxy</type></service>
` + security + `</gateway-config>`
	if err := os.WriteFile(file, []byte(body), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// The lines that are printed name the certificate that was made.
func TestMadeCertificateIsListed(t *testing.T) {
	t.Chdir(t.TempDir())
	out, err := output(newCerts(), "--make", "*.example.com", "127.0.0.1")
	if err != nil {
		t.Fatal(err, out)
	}
	_, lines, _ := strings.Cut(out, "    <security>")
	lines, _, _ = strings.Cut(lines, "</security>")
	file := member(t, "<security>"+lines+"</security>")
	if out, err := output(newCerts(), file); err != nil || !strings.Contains(out, "*.example.com 127.0.0.1") || !strings.Contains(out, "days") {
		t.Errorf("%v, %s", err, out)
	}
	if out, err := output(newCerts(), "--make", "*.example.com"); !errors.Is(err, errReported) || !strings.Contains(out, "not overwritten") {
		t.Errorf("second time: %v, %s", err, out)
	}
}

func TestWrongPasswordHasItsPlace(t *testing.T) {
	store, err := filepath.Abs("../../internal/certs/testdata/trust.p12")
	if err != nil {
		t.Fatal(err)
	}
	file := member(t, "<security><truststore><file>"+store+"</file></truststore></security>")
	for name, run := range map[string]func() (string, error){
		"check": func() (string, error) { return runCheck(file) },
		"certs": func() (string, error) { return output(newCerts(), file) },
	} {
		if out, err := run(); !errors.Is(err, errReported) || !strings.Contains(out, "member.xml:3:11: ") || !strings.Contains(out, "needs a password") {
			t.Errorf("%s: %v, %s", name, err, out)
		}
	}
}
