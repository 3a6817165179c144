package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func keys(args ...string) (string, error) { return output(newKeys(), args...) }

// The line that is printed mends the warning, in a file of KAAZING Gateway's.
func TestMadeKeysMendTheWarning(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "a & b.key")
	member := func(line string) string {
		path := filepath.Join(dir, "member.xml")
		body := `<gateway-config xmlns="http://xmlns.kaazing.com/2012/09/gateway"><cluster><name>c</name><accept>tcp://10.0.0.1:5942</accept><connect>udp://224.2.2.44:44444</connect>` +
			line + `</cluster></gateway-config>`
		if err := os.WriteFile(path, []byte(body), 0o600); err != nil {
			t.Fatal(err)
		}
		out, _ := runCheck(path)
		return out
	}
	if out := member(""); !strings.Contains(out, "[KZ-18] warning") || !strings.Contains(out, "kzfast keys --make") {
		t.Fatalf("no warning without a key:\n%s", out)
	}
	out, err := keys("--make", file)
	if err != nil {
		t.Fatal(err, out)
	}
	if fi, err := os.Stat(file); err != nil || fi.Mode().Perm() != 0o600 {
		t.Errorf("key file: %v, %v", fi, err)
	}
	at := strings.Index(out, "<kz:key-file")
	if at < 0 {
		t.Fatalf("no line to add:\n%s", out)
	}
	line, _, _ := strings.Cut(out[at:], "\n")
	if out := member(line); strings.Contains(out, "KZ-") {
		t.Errorf("with %s:\n%s", line, out)
	}

	before, _ := os.ReadFile(file)
	if strings.Contains(out, strings.Split(string(before), "\n")[1]) {
		t.Error("the key itself was printed")
	}
	out, err = keys("--make", file)
	after, _ := os.ReadFile(file)
	if !errors.Is(err, errReported) || !strings.Contains(out, "not overwritten") || !bytes.Equal(before, after) {
		t.Errorf("second time: %v, %s", err, out)
	}
}

func TestKeysExplains(t *testing.T) {
	out, err := keys()
	if err != nil || !strings.Contains(out, "kzfast keys --make") || !strings.Contains(out, "<kz:insecure>") {
		t.Errorf("%v, %s", err, out)
	}
	if out, err := keys("--make", ""); !errors.Is(err, errReported) {
		t.Errorf("no name: %v, %s", err, out)
	}
}
