package gateway

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/gateway/check"
)

var shownXML = regexp.MustCompile("(?ms)^```xml[^\n]*\n(.*?)^```$")

// Each configuration that these pages show makes a gateway without a warning, on a machine that
// has the files and addresses that it names. A part takes the place of the element of its name in
// the first configuration of the page.
func TestShownConfigurations(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	put := func(name string, data []byte) {
		t.Helper()
		file := filepath.Join(dir, name)
		if err := cmp.Or(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	certificate := func(hosts ...string) (store, authority []byte) {
		store, authority, err := certs.Make(time.Now().AddDate(1, 0, 0), hosts...)
		if err != nil {
			t.Fatal(err)
		}
		return store, authority
	}
	for _, host := range []string{"gw.example.com", "chat.example.com", "news.example.org"} {
		pair, _ := certificate(host)
		put("live/"+host+"/fullchain.pem", pair)
		put("live/"+host+"/privkey.pem", pair)
	}
	gw, authority := certificate("gw.example.com")
	put("gw.pem", gw)
	put("clients-ca.pem", authority)
	put("company-ca.pem", authority)
	local, _ := certificate("localhost")
	put("localhost.pem", local)
	for file, from := range map[string]string{"keystore.db": "store.jceks", "keystore.pw": "store.pw"} {
		data, err := os.ReadFile("../certs/testdata/" + from)
		if err != nil {
			t.Fatal(err)
		}
		put(file, data)
	}
	if _, err := conf.MakeKeyFile(filepath.Join(dir, "cluster.key")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "update-dns"), nil, 0o700); err != nil {
		t.Fatal(err)
	}
	here := strings.NewReplacer("/etc/letsencrypt/live", dir+"/live", "10.0.0.", "127.0.0.")
	for _, page := range []string{"tls.md", "authentication.md", "monitoring.md", "security.md"} {
		text, err := os.ReadFile("../../docs/" + page)
		if err != nil {
			t.Fatal(err)
		}
		var shown []string
		for _, m := range shownXML.FindAllSubmatchIndex(text, -1) {
			block := here.Replace(string(text[m[2]:m[3]]))
			if strings.HasPrefix(block, "<jaas-config") {
				put("users.xml", []byte(block))
				continue
			}
			if name, _, _ := strings.Cut(block[1:], ">"); !strings.HasPrefix(name, "gateway-config") {
				element := regexp.MustCompile("(?s)<" + name + ">.*</" + name + ">")
				if !element.MatchString(shown[0]) {
					t.Errorf("%s: the first configuration has no %s", page, name)
				}
				shown = append(shown, element.ReplaceAllLiteralString(shown[0], block))
				continue
			}
			shown = append(shown, strings.Repeat("\n", strings.Count(string(text[:m[2]]), "\n"))+block) // lines are those of the page
		}
		if len(shown) == 0 {
			t.Errorf("%s shows no configuration", page)
		}
		for _, block := range shown {
			put(page, []byte(block)) // so that faults name it
			cfg, faults := check.Load(filepath.Join(dir, page), conf.Options{})
			for _, f := range faults {
				t.Error(f)
			}
			if cfg == nil {
				continue
			}
			g, err := New(cfg, Options{Logger: testLogger(t)})
			if err != nil {
				t.Errorf("%s: %v", page, err)
				continue
			}
			stopGateway(t, g)
		}
	}
}
