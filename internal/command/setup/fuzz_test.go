package setup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

// FuzzPlan requires that answers which are accepted come to a configuration which is, too.
func FuzzPlan(f *testing.F) {
	f.Add("echo", "localhost:8000", "", "")
	f.Add("ws://127.0.0.1:3000/feed?a=1&b=2", "wss://Bücher.example/a%C3%BC", "https://www.example.com", "gw1.example.com, gw2.example.com")
	f.Add("http://127.0.0.1:3000", "ws://[fd00::1]", "http://a http://b:8000", "10.0.0.1 fd00::2")
	f.Add("echo", "Bücher.example", "", "gw1.example.com gw2.example.com")
	f.Add("mqtt", "ws://gw/${x}", "null", "a b")
	f.Add("http://b:1", "ws://a.test/app,ws://b.test/app", "", "members.test")
	f.Add("/api,/v1/=http://b:1 /ws=ws://c:2/", "a.example.com", "", "m1.example.com,m2.example.com")
	f.Add("ws://b:1", "0.0.0.0:8080", "", "10.0.0.1,10.0.0.2")
	file := filepath.Join(f.TempDir(), "gateway.xml")
	if err := os.WriteFile(filepath.Join(filepath.Dir(file), KeyFile), []byte("0123456789abcdef0123456789abcdef"), 0o600); err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, behind, front, pages, hosts string) {
		p := &Plan{Wildcard: true}
		if p.Behind(behind) != nil || p.Front(front) != nil || p.Certificate("") != nil || p.Pages(pages) != nil || p.Hosts(hosts) != nil {
			return
		}
		text, err := p.Text()
		if err != nil {
			t.Fatal(err)
		}
		_, found := conf.Parse(file, []byte(text), conf.Options{})
		for _, e := range found.Errors() {
			if e.Rule != "T-2" { // the certificate is not made here
				t.Errorf("behind %q, front %q, pages %q, hosts %q:\n%v", behind, front, pages, hosts, e)
			}
		}
	})
}
