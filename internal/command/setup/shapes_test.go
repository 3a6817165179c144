package setup

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
)

// answers are those of the command line.
type answers struct {
	behind, files, front, hosts, proxies string
	certificates                         []string
	Plan
}

func (a answers) plan() (*Plan, error) {
	p := &a.Plan
	p.Wildcard = true
	for _, take := range []func() error{
		func() error { return p.Behind(cmp.Or(a.behind, "echo")) },
		func() error { return p.Files(a.files) },
		func() error { return p.Front(cmp.Or(a.front, p.Usual())) },
		func() error { return p.SetCertificates(a.certificates) },
		func() error { return p.Hosts(a.hosts) },
		func() error { return p.TrustProxies(a.proxies) },
	} {
		if err := take(); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// load returns the configuration of the answers, which must have no finding.
func (a answers) load(t *testing.T) *conf.Config {
	t.Helper()
	p, err := a.plan()
	if err != nil {
		t.Fatalf("%+v: %v", a, err)
	}
	text, err := p.Text()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, name := range []string{KeyFile, ReverseKeyFile} {
		if _, err := conf.MakeKeyFile(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	if p.ForDevelopment() {
		store, _, err := p.MakeCertificate()
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, p.CertificateFile()), store, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	cfg, found := conf.Parse(filepath.Join(dir, "member.xml"), []byte(text), conf.Options{})
	if len(found) > 0 {
		t.Fatalf("%s\n%s", found, text)
	}
	return cfg
}

// outline describes each service as its type, its accepts with their binds, and its connects.
func outline(cfg *conf.Config) string {
	var services []string
	for _, s := range cfg.Services {
		text := s.Type
		for _, a := range s.Accepts {
			text += fmt.Sprintf(" %s@%s", a.URI, a.Bind.Socket())
		}
		for _, u := range s.Connects {
			text += " > " + u.String()
		}
		services = append(services, text)
	}
	return strings.Join(services, "; ")
}

func TestServicesOfFrontsAndHosts(t *testing.T) {
	for want, a := range map[string]answers{
		"http.proxy http://localhost:8000/app/@localhost:8000 > http://b:1/": {behind: "http://b:1", front: "http://localhost:8000/app"},
		"echo ws://a.test:81/@0.0.0.0:81 ws://b.test:81/@0.0.0.0:81":         {front: "ws://a.test:81/,ws://B.test:81, ws://a.test:81/"},
		"echo ws://localhost:81/a,b@localhost:81":                            {front: "ws://localhost:81/a,b"},
		"echo ws://0.0.0.0:81/@0.0.0.0:81":                                   {front: ":81", hosts: "tasks.my_gateway"},
		"echo ws://0.0.0.0:82/@0.0.0.0:82":                                   {front: ":82", hosts: "10.0.0.1,10.0.0.2"},
		"echo ws://0.0.0.0:83/@127.0.0.2:83":                                 {front: ":83", hosts: "127.0.0.2,127.0.0.3"},
		"echo ws://gw.test:81/@0.0.0.0:81":                                   {front: "ws://gw.test:81", hosts: "gw.test"},
		"balancer ws://a.test:81/@10.0.0.1:81 ws://b.test:81/@10.0.0.1:81; echo ws://10.0.0.1:81/@10.0.0.1:81": {
			front: "ws://a.test:81/,ws://b.test:81/", hosts: "10.0.0.1,10.0.0.2", proxies: "10.1.0.0/16 ::1"},
	} {
		if got := outline(a.load(t)); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestServicesOfPathsAndFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "${my} app #1")
	if err := cmp.Or(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "index.html"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		answers
		want string
	}{
		{answers{behind: "/api,/ws=http://b:1", files: dir}, "directory http:/; http.proxy http:/api > http://b:1/api; http.proxy http:/ws > http://b:1/ws"},
		{answers{behind: "mqtt", files: dir}, "directory http:/; proxy ws:/ > tcp://127.0.0.1:1883"},
		{answers{behind: "/ws=ws://c:2 /api/=http://b:1/ http://d:3"}, "proxy ws:/ws > ws://c:2/ws; http.proxy http:/api/ > http://b:1/; http.proxy http:/ > http://d:3/"},
		{answers{behind: "/a/b=http://b:1/v1,/a-b=http://c:2,/a/b=http://d:3/v1"}, "http.proxy http:/a/b > http://b:1/v1 > http://d:3/v1; http.proxy http:/a-b > http://c:2/a-b"},
		{answers{behind: "/api=http://b:1", front: "localhost:8000/app"}, "http.proxy http:/app/api > http://b:1/api"},
		{answers{behind: "/a=echo /b=echo", files: dir, hosts: "127.0.0.2,127.0.0.3"},
			"directory http:/; balancer ws:/a; echo ws://127.0.0.2:8000/a@127.0.0.2:8000; balancer ws:/b; echo ws://127.0.0.2:8000/b@127.0.0.2:8000"},
	} {
		cfg := c.load(t)
		if got := strings.NewReplacer("//localhost:8000", "", "@localhost:8000", "").Replace(outline(cfg)); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
		if d := cfg.Services[0].Directory; d != nil && d.Directory != dir {
			t.Errorf("serves %s, want %s", d.Directory, dir)
		}
	}
}

func TestPort80RedirectsToPort443(t *testing.T) {
	for _, c := range []struct {
		answers
		want string
	}{
		{answers{front: "a.example.com/chat"}, "0.0.0.0:80 https://a.example.com/"},
		{answers{behind: "http://b.test", front: "a.example.com,b.example.com"}, "0.0.0.0:80 https://a.example.com/ 0.0.0.0:80 https://b.example.com/"},
		{answers{front: "a.example.com", hosts: "m1.example.com,m2.example.com"}, "m1.example.com:80 https://a.example.com/"},
		{answers{front: "a.example.com", hosts: "members.test", proxies: "10.0.0.1"}, "0.0.0.0:80 https://a.example.com/"},
		{answers{behind: "http://localhost", front: "a.example.com", Plan: Plan{Firewall: true}}, "0.0.0.0:80 https://a.example.com/"},
		{answers{behind: "http://localhost", front: "a.example.com"}, ""},
		{answers{behind: "/a=echo,/b=ws://127.0.0.1", front: "a.example.com"}, ""},
		{answers{front: "a.example.com", Plan: Plan{NoRedirect: true}}, ""},
		{answers{front: "ws://a.example.com:443"}, ""},
	} {
		var got []string
		for _, s := range c.load(t).Services {
			if s.Redirect != nil && s.AcceptOptions.OptionalBind {
				got = append(got, s.Accepts[0].Bind.Socket(), s.Redirect.Location)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s before %s: got %s, want %s", c.front, c.behind, got, c.want)
		}
	}
}

func TestFilesExposeNoPrivateKey(t *testing.T) {
	dir := t.TempDir()
	p, err := answers{files: dir, front: "wss://localhost:8443"}.plan()
	if err != nil {
		t.Fatal(err)
	}
	for keys, exposed := range map[string]bool{".": true, "data": true, ".local/state": false, "..": false, "../other": false} {
		if err := p.CheckSecrets(filepath.Join(dir, keys)); (err != nil) != exposed {
			t.Errorf("keys in %s: %v", keys, err)
		}
	}
	in := func(name string) string { return filepath.Join(dir, name) }
	for files, exposed := range map[pair]bool{
		{in("both.pem"), ""}: true, {in("../a.crt"), in("a.key")}: true, {in("a.crt"), in("../a.key")}: false,
	} {
		p.certificate.Pairs = []pair{files}
		if err := p.CheckSecrets(in("..")); (err != nil) != exposed {
			t.Errorf("%v: got %v, want an error: %t", files, err, exposed)
		}
	}
}

func TestAnswersThatCannotStartAreRefused(t *testing.T) {
	for want, a := range map[string]answers{
		"with and without TLS":              {front: "ws://a.test:81,wss://b.test:81"},
		"requests; keep one of them":        {front: "ws://a.test/x,ws://a.test/x/"},
		"write a.test,localhost:81":         {front: "a.test,81"},
		"for only one of":                   {front: "a.example.com,localhost.test"},
		"a tunnel is written for one":       {behind: "mqtt", front: "a.test,b.test", Plan: Plan{Firewall: true}},
		"at port 5942":                      {front: ":5942", hosts: "members.test"},
		"or a port alone, such as :8080":    {hosts: "members.test"},
		"would connect to itself":           {behind: "http://localhost:81", front: ":81", hosts: "a.test,b.test"},
		"--behind /api,/ws=http://b:1":      {behind: "http://b:1", files: "."},
		"no such file":                      {files: "nowhere"},
		"is not a directory; write .":       {files: "doc.go"},
		"/api has no backend":               {behind: "echo,/api"},
		"is not a plain path":               {behind: "/api/*=http://b:1"},
		"take the same requests":            {behind: "/api=http://b:1,/api/=http://c:1"},
		"write /a,/b=http://localhost:3000": {behind: "/a,/b=localhost:3000"},
		"without a path or files":           {behind: "/api=http://b:1", Plan: Plan{Firewall: true}},
		"one DNS name":                      {front: ":81", hosts: "${members}"},
		"neither an IP address nor":         {proxies: "10.0.0.0/8,proxy.test"},
	} {
		if _, err := a.plan(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestEachHostNameMayHaveItsOwnCertificate(t *testing.T) {
	a := answers{front: "wss://a.example.com:8443,wss://b.example.com:8443"}
	for _, host := range []string{"a.example.com", "b.example.com"} {
		if _, err := a.plan(); a.certificates != nil && (err == nil || !strings.Contains(err.Error(), host)) {
			t.Errorf("without a certificate for %s: %v", host, err)
		}
		file := filepath.Join(t.TempDir(), "${not a parameter}.pem")
		store, _, err := certs.Make(time.Now().AddDate(1, 0, 0), host)
		if err := cmp.Or(err, os.WriteFile(file, store, 0o600)); err != nil {
			t.Fatal(err)
		}
		a.certificates = append(a.certificates, file)
	}
	if pairs := a.load(t).KeyStore.Pairs; len(pairs) != 2 || pairs[1].File != a.certificates[1] {
		t.Errorf("got %v, want %v", pairs, a.certificates)
	}
}

func TestTrustedProxiesHoldForATunnelEndpoint(t *testing.T) {
	a := answers{behind: "http://b:1", front: "http://localhost:81", proxies: "10.0.0.0/8", Plan: Plan{Firewall: true, Sticky: true}}
	for _, s := range a.load(t).Services {
		if got := fmt.Sprint(s.AcceptOptions.TrustedProxies); got != "[10.0.0.0/8]" {
			t.Errorf("%s trusts %s", s.Name, got)
		}
	}
}
