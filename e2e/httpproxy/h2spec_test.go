//go:build linux

package httpproxy

import (
	"encoding/xml"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// h2spec builds a client that plays the cases of the specifications of HTTP/2 and HPACK.
var h2spec = sync.OnceValue(func() error { return harness.BuildTool("github.com/summerwind/h2spec/cmd/h2spec") })

// lenient are the cases in which we do otherwise, and why.
var lenient = map[string]string{
	"Sends HEADERS frame that depend on itself":  "RFC 9113 has no priorities any more",
	"Sends PRIORITY frame that depend on itself": "the same",
	`Sends a HEADERS frame with the "content-length" header field which does not equal the DATA frame payload length`:                      "a folder answers before the content has come",
	`Sends a HEADERS frame with the "content-length" header field which does not equal the sum of the multiple DATA frames payload length`: "the same",
}

// TestWithH2spec has h2spec ask for a page in all the ways that it knows, right and wrong.
//
//ci:must-run // browsers speak HTTP/2 with every port that has pages
func TestWithH2spec(t *testing.T) {
	t.Parallel()
	harness.Need(t, h2spec)
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1})
	m := f.Members[0]
	store, _ := harness.MakeCertificate(t, m.IP)
	file, report := filepath.Join(f.Dir, "member.xml"), filepath.Join(f.Dir, "report.xml")
	if err := os.WriteFile(file, fmt.Appendf(nil, `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">
<service><name>pages</name><accept>https://%s/</accept><type>directory</type><properties><directory>file://%s</directory></properties></service>
<security><keystore><file>%s</file></keystore></security></gateway-config>`, m.Addr(), harness.LibraryFile(t, "page"), store), 0o600); err != nil {
		t.Fatal(err)
	}
	m.Process = harness.Start(t, f.Dir, m.Name, nil, harness.Kzfast(t), "-config", file)
	m.WaitFor(harness.Started, 0, harness.Patience)
	out, _ := exec.Command(harness.Scratch+"/h2spec", "-h", m.IP, "-p", harness.Itoa(f.Port), "-t", "-k", "-P", "/index.html", "-j", report).CombinedOutput()
	var suites struct {
		List []struct {
			Package string `xml:"package,attr"`
			Cases   []struct {
				Name    string `xml:"classname,attr"`
				Failure string `xml:"failure"`
				Error   string `xml:"error"`
			} `xml:"testcase"`
		} `xml:"testsuite"`
	}
	if err := xml.Unmarshal(harness.ReadFile(t, report), &suites); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	cases := 0
	for _, s := range suites.List {
		for _, c := range s.Cases {
			cases++
			if wrong := strings.TrimSpace(c.Failure + c.Error); wrong != "" && lenient[c.Name] == "" {
				t.Errorf("%s, %s: %s", s.Package, c.Name, wrong)
			}
		}
	}
	if cases < 140 {
		t.Errorf("%d cases:\n%s", cases, out)
	}
}
