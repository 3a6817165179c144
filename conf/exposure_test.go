package conf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStrangers(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := fakeHost{map[string]string{"here": "127.0.0.1", "inside": "10.0.0.1", "outside": "203.0.113.9"}}
	for _, c := range []struct{ accept, more, want string }{
		{"tcp://127.0.0.4:1", "", ""},
		{"tcp://localhost:1", "", ""},
		{"tcp://[::1]:1", "", ""},
		{"tcp://here:1", "", ""},
		{"tcp://10.0.0.1:1", "", "warning"},
		{"tcp://172.19.19.4:1", "", "warning"},
		{"tcp://192.168.1.1:1", "", "warning"},
		{"tcp://169.254.0.9:1", "", "warning"},
		{"tcp://100.64.0.9:1", "", "warning"},
		{"tcp://[fd00::1]:1", "", "warning"},
		{"tcp://[fe80::1]:1", "", "warning"},
		{"tcp://inside:1", "", "warning"},
		{"tcp://@eth0:1", "", "warning"},
		{"tcp://0.0.0.0:1", "", "warning"},
		{"tcp://203.0.113.9:1", "", "public"},
		{"tcp://172.32.0.1:1", "", "public"},
		{"tcp://[2001:db8::1]:1", "", "public"},
		{"tcp://outside:1", "", "public"},
		{"tcp://127.0.0.1:1</accept><accept>tcp://203.0.113.9:1", "", "public"},
		{"tcp://10.0.0.1:1</accept><accept>tcp://outside:1", "", "warning, public"},
		{"tcp://10.0.0.1:1", "<kz:advertise>203.0.113.9:7</kz:advertise>", "public"},
		{"tcp://10.0.0.1:1", "<kz:advertise>outside</kz:advertise>", "warning, public"},
		{"tcp://10.0.0.1:1", "<kz:insecure>enabled</kz:insecure>", ""},
		{"tcp://203.0.113.9:1", "<kz:insecure>enabled</kz:insecure>", ""},
		{"tcp://203.0.113.9:1", "<kz:insecure>disabled</kz:insecure>", "public"},
		{"tcp://203.0.113.9:1", "<kz:key-file>" + key + "</kz:key-file>", ""},
	} {
		cfg, ds := Parse("m.xml", []byte(document("<cluster><name>c</name><accept>"+c.accept+"</accept><connect>tcp://127.0.0.1:2</connect>"+c.more+"</cluster>")), Options{})
		if cfg != nil {
			ds = append(ds, cfg.CheckHost(r)...)
		}
		var got []string
		for _, d := range ds {
			if d.Rule != "KZ-18" {
				continue
			}
			if strings.Contains(d.Text, "is a public address") {
				got = append(got, "public")
			} else {
				got = append(got, d.Severity.String())
			}
			if d.Line == 0 || !strings.Contains(d.Text, "kzfast keys --make FILE") || !strings.Contains(d.Text, "<kz:key-file xmlns:kz=") {
				t.Errorf("%s %s: no place or remedy in %q", c.accept, c.more, d)
			}
		}
		if s := strings.Join(got, ", "); s != c.want {
			t.Errorf("%s %s: %q, want %q\n%s", c.accept, c.more, s, c.want, ds)
		}
	}
}

// What a member without a key on a public address says of those who can join it.
func TestAlone(t *testing.T) {
	r := fakeHost{map[string]string{"outside": "203.0.113.9", "other": "203.0.113.10"}}
	const alone, named = "no other host can join", "only members listed in"
	for _, c := range []struct{ accept, connect, want string }{
		{"tcp://203.0.113.9:1", "tcp://203.0.113.10:1", named},
		{"tcp://203.0.113.9:1", "tcp://203.0.113.9:2", named},
		{"tcp://203.0.113.9:1", "tcp://other:1", named},
		{"tcp://203.0.113.9:1", "tcp://203.0.113.9:1</connect><connect>tcp://203.0.113.10:1", named},
		{"tcp://203.0.113.9:1", "tcp://203.0.113.9:1", alone},
		{"tcp://203.0.113.9:1", "udp://224.2.2.44:1", alone},
		{"tcp://outside:1", "tcp://outside:1", alone},
		{"tcp://outside:1", "tcp://203.0.113.9:1", alone},
		{"tcp://outside:1", "tcp://other:1", named},
	} {
		cfg, ds := Parse("m.xml", []byte(document("<cluster><name>c</name><accept>"+c.accept+"</accept><connect>"+c.connect+"</connect></cluster>")), Options{})
		if cfg == nil {
			t.Fatal(ds)
		}
		if ds = append(ds, cfg.CheckHost(r)...); !strings.Contains(fmt.Sprint(ds), c.want) {
			t.Errorf("accept %s, connect %s: want %q in\n%s", c.accept, c.connect, c.want, ds)
		}
		if !cfg.Cluster.OnlyNamed(r) {
			t.Errorf("accept %s: anybody can join", c.accept)
		}
	}
}

func TestWhoJoinsOnAPrivateAddress(t *testing.T) {
	r := fakeHost{map[string]string{"inside": "10.0.0.1", "other": "10.0.0.2", "debian": "127.0.1.1"}}
	for _, c := range []struct {
		cluster         string
		kzfast, kaazing bool // whether a file of that kind admits only the named members
	}{
		{"<accept>tcp://10.0.0.1:1</accept>", true, true},
		{"<accept>tcp://10.0.0.1:1</accept><connect>tcp://10.0.0.1:1</connect>", true, true},
		{"<accept>tcp://inside:1</accept><connect>tcp://inside:1</connect>", true, true},
		{"<accept>tcp://10.0.0.1:1</accept><connect>tcp://inside:1</connect>", true, true},
		{"<accept>tcp://0.0.0.0:1</accept><connect>tcp://debian:1</connect>", true, true},
		{"<accept>tcp://10.0.0.1:1</accept><connect>tcp://10.0.0.2:1</connect>", true, false},
		{"<accept>tcp://10.0.0.1:1</accept><connect>tcp://other:1</connect>", true, false},
		{"<accept>tcp://10.0.0.1:1</accept><connect>udp://224.2.2.44:1</connect>", true, false},
		{"<accept>tcp://10.0.0.1:1</accept><kz:insecure>enabled</kz:insecure>", false, false},
		{"<accept>tcp://127.0.0.1:1</accept><connect>tcp://127.0.0.1:2</connect>", false, false},
	} {
		for kind, want := range map[Kind]bool{KzfastFile: c.kzfast, KaazingFile: c.kaazing} {
			cfg, ds := Parse("m.xml", []byte(document("<cluster><name>c</name>"+c.cluster+"</cluster>")), Options{Kind: kind})
			if cfg == nil {
				t.Fatal(ds)
			}
			if got := cfg.Cluster.OnlyNamed(r); got != want {
				t.Errorf("%s with %s: admits only the named members: %v, want %v", kind, c.cluster, got, want)
			}
		}
	}
}

// An offlineHost has only its loopback interface, as before DHCP has answered.
type offlineHost struct{ fakeHost }

func (h offlineHost) Interfaces() ([]Interface, error) {
	all, err := h.fakeHost.Interfaces()
	return all[:1], err
}

func TestWildcardAdmitsOnlyNamedMembersBeforeTheHostHasAnAddress(t *testing.T) {
	for _, accept := range []string{"tcp://0.0.0.0:1", "tcp://[::]:1"} {
		cfg, ds := Parse("m.xml", []byte(document("<cluster><name>c</name><accept>"+accept+"</accept></cluster>")), Options{})
		if cfg == nil {
			t.Fatal(ds)
		}
		if !cfg.Cluster.OnlyNamed(offlineHost{}) {
			t.Errorf("accept %s: anybody can join", accept)
		}
	}
}
