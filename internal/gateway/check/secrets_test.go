package check

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

const (
	certificatePEM = "-----BEGIN CERTIFICATE-----\n"
	privateKey     = "-----BEGIN PRIVATE KEY-----\n"
)

// loadFiles writes the files, and loads gateway.xml, in which {dir} is their directory.
func loadFiles(t *testing.T, files map[string]string) (cfg *conf.Config, dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "{dir}", filepath.ToSlash(dir))), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cfg, faults := conf.Load(filepath.Join(dir, "gateway.xml"), conf.Options{})
	if cfg == nil {
		t.Fatal(faults)
	}
	return cfg, dir
}

func config(elements string) string {
	return `<gateway-config xmlns:kz="urn:kzfast:config:1" xmlns:xi="http://www.w3.org/2001/XInclude">` + elements + `</gateway-config>`
}

func service(name, kind, properties string) string {
	return "<service><name>" + name + "</name><accept>http://localhost:8000/" + name + "</accept><type>" + kind + "</type><properties>" +
		properties + "</properties></service>"
}

func TestEveryKindOfSecretIsListed(t *testing.T) {
	key := string(conf.NewKeyFile())
	secret := map[string]string{
		"gateway.xml": config(`<xi:include href="part.xml"/>` + service("page", "http.response", "<kz:body.file>body.txt</kz:body.file>") + `
			<service><name>app</name><accept>http://localhost:8000/app/</accept><connect>http://localhost:1/</connect><connect>http://localhost:2/</connect>
				<type>http.proxy</type><properties><kz:connect.cookie>app</kz:connect.cookie><kz:connect.cookie.key-file>cookie.key</kz:connect.cookie.key-file></properties></service>
			<service><name>inner</name><accept>ws://localhost:8000/inner</accept><type>echo</type>
				<accept-options><kz:reverse>tcp://localhost:3</kz:reverse><kz:reverse.key>tunnel.key</kz:reverse.key></accept-options></service>
			<service><name>mutual</name><accept>wss://localhost:8443/</accept><type>echo</type>
				<accept-options><ssl.verify-client>required</ssl.verify-client><kz:client.ca-file>clients.pem</kz:client.ca-file></accept-options></service>
			<cluster><name>c</name><accept>tcp://127.0.0.1:5941</accept><connect>tcp://127.0.0.1:5942</connect>
				<kz:key-file>cluster.key</kz:key-file><kz:affinity.key-file>affinity.key</kz:affinity.key-file></cluster>
			<kz:gateway><kz:admin.token-file>tokens</kz:admin.token-file></kz:gateway>`),
		"part.xml": `<security xmlns:kz="urn:kzfast:config:1">
			<keystore><file>keystore.db</file><password-file>keystore.pw</password-file></keystore>
			<truststore><file>trusted.pem</file><password-file>truststore.pw</password-file></truststore>
			<realm><name>r</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules>
				<login-module><type>file</type><success>required</success><options><file>users.xml</file></options></login-module>
			</login-modules></authentication></realm>
			<kz:certificate><kz:file>a.crt</kz:file><kz:key-file>a.key</kz:key-file></kz:certificate>
			<kz:certificate><kz:file>with-key.crt</kz:file><kz:key-file>a.key</kz:key-file></kz:certificate>
			<kz:certificate><kz:file>both.pem</kz:file></kz:certificate>
			<kz:acme><kz:storage>.</kz:storage><kz:ca-file>ca.pem</kz:ca-file><kz:account>a</kz:account>
				<kz:account-key-file>eab.key</kz:account-key-file><kz:dns-command>dns.sh</kz:dns-command></kz:acme></security>`,
		"users.xml":   "<jaas-config><user><name>joe</name><password>welcome</password></user></jaas-config>",
		"cluster.key": key, "affinity.key": key, "cookie.key": key, "tunnel.key": key,
		"keystore.db": "x", "keystore.pw": "x", "truststore.pw": "x", "tokens": "x", "eab.key": "x", "dns.sh": "x",
		"a.key": privateKey, "with-key.crt": certificatePEM + privateKey, "both.pem": certificatePEM + privateKey, "clients.pem": certificatePEM + privateKey,
		"certificates/ca/host/host.key": privateKey, "certificates/ca/host/host.key.new": privateKey, "acme/ca/users/me/me.key": privateKey,
	}
	files := map[string]string{
		"body.txt": "x", "trusted.pem": certificatePEM, "ca.pem": certificatePEM, "a.crt": certificatePEM, "certificates/ca/host/host.crt": certificatePEM,
		"web/example.key": privateKey,
	}
	maps.Copy(files, secret)
	cfg, dir := loadFiles(t, files)
	var got []string
	for _, secrets := range SecretFilesOf(cfg).existing() {
		for _, s := range secrets {
			name, _ := filepath.Rel(dir, s.path)
			got = append(got, filepath.ToSlash(name))
		}
	}
	slices.Sort(got)
	if want := slices.Sorted(maps.Keys(secret)); !slices.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func TestWarnings(t *testing.T) {
	for name, c := range map[string]struct {
		certificate, key, more string
		link                   string // a hard link to the key
		want                   string // in the only warning; "" for none
	}{
		"public certificate": {certificate: "web/a.crt", key: "a.key"},
		"key":                {certificate: "a.crt", key: "web/tls/a.key", want: "a.key (a private key)"},
		"hidden key":         {certificate: "a.crt", key: "web/.tls/a.key"},
		"link":               {certificate: "a.crt", key: "a.key", link: "web/notes.txt", want: "notes.txt (a link to"},
		"hidden link":        {certificate: "web/.tls/a.crt", key: "a.key", link: "web/.tls/notes.txt"},
		"well-known key":     {certificate: "a.crt", key: "web/.well-known/a.key", want: "a.key (a private key)"},
		"well-known link":    {certificate: "web/.well-known/a.crt", key: "a.key", link: "web/.well-known/b", want: "b (a link to"},
		"ACME storage":       {certificate: "a.crt", key: "a.key", more: "<kz:acme><kz:storage>web/store</kz:storage></kz:acme>", want: "private keys of <kz:acme>"},
		"body":               {certificate: "a.crt", key: "body.txt", want: "as the body"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, dir := loadFiles(t, map[string]string{
				"gateway.xml": config(service("files", "directory", "<directory>file://{dir}/web</directory><kz:dotfiles>hide</kz:dotfiles>") +
					service("page", "http.response", "<kz:body.file>body.txt</kz:body.file>") +
					"<security><kz:certificate><kz:file>" + c.certificate + "</kz:file><kz:key-file>" + c.key + "</kz:key-file></kz:certificate>" + c.more + "</security>"),
				"web/index.html": "", "body.txt": "x", c.certificate: certificatePEM, c.key: privateKey,
			})
			if c.link != "" {
				if err := os.Link(filepath.Join(dir, c.key), filepath.Join(dir, c.link)); err != nil {
					t.Fatal(err)
				}
			}
			got := append(SecretWarnings(cfg), SecretLinkWarnings(cfg)...)
			if len(got) != min(len(c.want), 1) || !strings.Contains(got.String(), c.want) {
				t.Errorf("got %v, want %q", got, c.want)
			}
		})
	}
}

// Every stat of a path allocates, so the allocations bound the stats.
func TestCostOfSecretWarningsIsLinear(t *testing.T) {
	allocations := func(sites int) float64 {
		files, includes := make(map[string]string), ""
		for i := range sites {
			name := fmt.Sprint("site", i)
			files["www/"+name+"/index.html"] = ""
			files["certificates/ca/"+name+"/host.key"] = privateKey
			files[name+".xml"] = service(name, "directory", "<directory>file://{dir}/www/"+name+"</directory>")
			includes += `<xi:include href="` + name + `.xml"/>`
		}
		files["gateway.xml"] = config(includes + "<security><kz:acme><kz:storage>.</kz:storage></kz:acme></security>")
		cfg, _ := loadFiles(t, files)
		if got := len(rootsOf(cfg)); got != sites {
			t.Fatalf("got %d roots, want %d", got, sites)
		}
		return testing.AllocsPerRun(1, func() {
			if got := append(SecretWarnings(cfg), SecretLinkWarnings(cfg)...); len(got) > 0 {
				t.Errorf("got %v, want no warnings", got)
			}
		})
	}
	if few, many := allocations(10), allocations(80); many > 9*few {
		t.Errorf("got %.0f allocations for 10 sites and %.0f for 80, want at most 9 times as many", few, many)
	}
}

// loadSharedFolder loads a configuration of n includes, whose services all serve the folder of those includes. The
// folder also holds a key, and n links to the main file.
func loadSharedFolder(t *testing.T, n int) *conf.Config {
	t.Helper()
	files, includes := map[string]string{"web/z.key": privateKey, "a.crt": certificatePEM}, ""
	for i := range n {
		name := fmt.Sprint("site", i)
		files["web/"+name+".xml"] = service(name, "directory", "<directory>file://{dir}/web</directory>")
		includes += `<xi:include href="web/` + name + `.xml"/>`
	}
	files["gateway.xml"] = config(includes + "<security><kz:certificate><kz:file>a.crt</kz:file><kz:key-file>web/z.key</kz:key-file></kz:certificate></security>")
	cfg, dir := loadFiles(t, files)
	for i := range n {
		if err := os.Link(cfg.File, filepath.Join(dir, "web", fmt.Sprint("link", i))); err != nil {
			t.Fatal(err)
		}
	}
	return cfg
}

func TestSharedFolderHasOneWarningPerKindOfSecret(t *testing.T) {
	cfg := loadSharedFolder(t, 200)
	got := append(SecretWarnings(cfg), SecretLinkWarnings(cfg)...)
	if len(got) != 3 {
		t.Fatalf("got %d warnings, want one each for the includes, the key and the links", len(got))
	}
	for i, want := range []string{"site0.xml (", "z.key (a private key);", "link0 (a link to"} {
		text := got[i].Text
		if !strings.Contains(text, want) || !strings.Contains(text, "199 more services") || strings.Contains(text, "199 more such files") == (i == 1) {
			t.Errorf("got %q, want %q and the numbers of services and files", text, want)
		}
	}
}

func TestCostOfSharedFolderIsLinear(t *testing.T) {
	allocations := func(n int) float64 {
		cfg := loadSharedFolder(t, n)
		return testing.AllocsPerRun(1, func() { _ = append(SecretWarnings(cfg), SecretLinkWarnings(cfg)...) })
	}
	if few, many := allocations(10), allocations(80); many > 9*few {
		t.Errorf("got %.0f allocations for 10 services and %.0f for 80, want at most 9 times as many", few, many)
	}
}
