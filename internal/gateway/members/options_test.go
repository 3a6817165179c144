package members

import (
	"encoding/base64"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
)

func TestAdvertised(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"192.0.2.7", "192.0.2.7:5942"}, {"192.0.2.7:6000", "192.0.2.7:6000"},
		{"2001:db8::7", "[2001:db8::7]:5942"}, {"[2001:db8::7]", "[2001:db8::7]:5942"}, {"[2001:db8::7]:6000", "[2001:db8::7]:6000"},
		{"localhost", "127.0.0.1:5942"}, {"localhost:6000", "127.0.0.1:6000"},
	} {
		got, err := advertised(c.text, 5942, conf.SystemResolver{})
		if err != nil || got.String() != c.want {
			t.Errorf("advertised(%q, conf.SystemResolver{}) = %v, %v; want %s", c.text, got, err, c.want)
		}
	}
	if got, err := advertised("192.0.2.7:70000", 5942, conf.SystemResolver{}); err == nil {
		t.Errorf("port 70000 gives %v", got)
	}
}

func TestEveryProfileOfTheConfigurationHasItsOwnTiming(t *testing.T) {
	rows := conf.Registry()
	words := rows[slices.IndexFunc(rows, func(e conf.Entry) bool { return e.Name == "kz:profile" })].Values
	if distinct := slices.Compact(slices.Sorted(slices.Values(profiles))); len(distinct) != len(words) {
		t.Errorf("kz:profile takes %v, for which there are the profiles %v", words, profiles)
	}
}

// What the cluster element says reaches the membership.
func TestClusterSettings(t *testing.T) {
	dir := t.TempDir()
	keys := filepath.Join(dir, "keys")
	first, second := strings.Repeat("a", 32), strings.Repeat("b", 16)
	text := base64.StdEncoding.EncodeToString([]byte(first)) + "\n" + base64.StdEncoding.EncodeToString([]byte(second)) + "\n"
	if err := os.WriteFile(keys, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	settings := "<kz:key-file>" + keys + "</kz:key-file><kz:profile>wan</kz:profile><kz:advertise>192.0.2.9</kz:advertise>" +
		"<kz:multicast.interface>lo</kz:multicast.interface><kz:multicast.ttl>3</kz:multicast.ttl><kz:name>north</kz:name>"
	file := filepath.Join(dir, "member.xml")
	text = `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">` + "<cluster><name>c</name><accept>tcp://127.0.0.1:5942</accept><connect>udp://224.2.2.44:44444</connect>" + settings + "</cluster></gateway-config>"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, faults := conf.Load(file, conf.Options{})
	if cfg == nil {
		t.Fatal(faults)
	}
	o, err := clusterOptions(cfg.Cluster, cfg.Resolver(), slog.New(slog.DiscardHandler), "")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name      string
		got, want any
	}{
		{"Name", o.Name, "c"}, {"Bind", o.Bind.String(), "127.0.0.1:5942"}, {"Multicast", o.Multicast.String(), "224.2.2.44:44444"},
		{"Advertise", o.Advertise.String(), "192.0.2.9:5942"}, {"Interface", o.Interface, "lo"}, {"TTL", o.TTL, 3},
		{"Profile", o.Profile, cluster.WAN}, {"keys", len(o.Keys), 2}, {"first key", string(o.Keys[0]), first},
		{"member name", cfg.Cluster.MemberName, "north"},
	} {
		if c.got != c.want {
			t.Errorf("%s = %v, want %v", c.name, c.got, c.want)
		}
	}
}

func TestJoinFaultNamesItsRule(t *testing.T) {
	pos := conf.Pos{File: "m.xml", Line: 3, Col: 1}
	if got, want := new(Members).joinFault(pos, syscall.EADDRNOTAVAIL).Error(), "m.xml:3:1: [C-7] error: "; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q first", got, want)
	}
}
