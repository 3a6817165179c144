package conf

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// A text that is in no file never changes, but the files that it names do. None of them needs a namespace.
func TestTextWithFilesWithoutNamespaces(t *testing.T) {
	t.Chdir(t.TempDir())
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("echo.xml", `<service><name>echo</name><accept>ws://localhost:8000/</accept><type>echo</type></service>`)
	write("users.xml", `<jaas-config><user><name>ann</name><password>secret</password></user></jaas-config>`)
	text := []byte(`<gateway-config><xi:include href="echo.xml"/><security><realm><name>r</name><authentication>
<http-challenge-scheme>Basic</http-challenge-scheme><login-modules><login-module><type>file</type><success>required</success>
<options><file>users.xml</file></options></login-module></login-modules></authentication></realm></security></gateway-config>`)
	cfg, faults := Load("/dev/stdin", Options{Text: text})
	if cfg == nil {
		t.Fatal(faults)
	}
	if cfg.Service("echo") == nil || cfg.Realms[0].Modules[0].Users == nil || !cfg.Own {
		t.Errorf("not read in full: %s\n%s", faults, dump(cfg))
	}
	if want := []string{filepath.Join(cfg.Dir, "echo.xml"), filepath.Join(cfg.Dir, "users.xml")}; !slices.Equal(cfg.Files().Paths(), want) {
		t.Errorf("paths are %v, want %v", cfg.Files().Paths(), want)
	}
	if cfg.Changed() {
		t.Error("changed, though no file was touched")
	}
	write("echo.xml", `<gateway-config/>`)
	if !cfg.Changed() {
		t.Error("the change of an included file is not seen")
	}
	again, faults := Load("/dev/stdin", Options{Files: cfg.Files()})
	if again == nil || again.Service("echo") == nil {
		t.Errorf("the files of a configuration do not restore it: %s", faults)
	}
}
