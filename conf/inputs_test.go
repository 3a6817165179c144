package conf

import (
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

const withFiles = `<gateway-config xmlns:kz="urn:kzfast:config:1">
<service><name>${hostname}-${role}</name><accept>https://gw.test:8443/</accept><type>http.response</type>
<properties><kz:body.file>empty.html</kz:body.file></properties></service>
<security><keystore><file>keys.p12</file><password-file>keys.pw</password-file></keystore></security>
</gateway-config>`

func TestInheritedConfigurationNeedsNothingFromItsHost(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"gw.xml": withFiles, "empty.html": "", "keys.p12": "first", "keys.pw": "secret"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	file, keys := filepath.Join(dir, "gw.xml"), filepath.Join(dir, "keys.p12")
	first, faults := Load(file, Options{Hostname: "old-name", Define: map[string]string{"role": "edge"}})
	if first == nil {
		t.Fatal(faults)
	}
	bound := []netip.Addr{netip.MustParseAddr("192.0.2.7")}
	first.host.Addrs["gw.test"] = bound
	var snapshot Files // as it travels from a rehearsal
	text, _ := json.Marshal(first.Snapshot(Files{keys: []byte("renewed")}))
	if err := json.Unmarshal(text, &snapshot); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}

	var o Options
	path := o.Inherit(snapshot)
	next, faults := Load(path, o)
	if next == nil {
		t.Fatal(faults)
	}
	if name := next.Services[0].Name; name != "old-name-edge" || next.KeyStore.Password != "secret" {
		t.Errorf("service %q, password %q", name, next.KeyStore.Password)
	}
	if got := string(next.InheritedStores()[keys]); got != "renewed" {
		t.Errorf("the keystore has %q, want what was in use", got)
	}
	if got, _ := next.Resolver().LookupHost("gw.test"); !slices.Equal(got, bound) {
		t.Errorf("the accept is at %v, want %v", got, bound)
	}
	if !next.Files().Equal(first.Files()) || !slices.Equal(snapshot.Paths(), first.Files().Paths()) {
		t.Errorf("the files that a reload depends on are %v, want %v", next.Files().Paths(), first.Files().Paths())
	}
	if again, _ := Load(file, o.Fresh()); again != nil {
		t.Error("a reload has not looked at the disk")
	}
}
