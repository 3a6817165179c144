//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A configuration is followed where Kubernetes keeps it, with the files that it includes. What
// cannot be loaded is said once, and a remedy is found also in a file that was not there before.
func TestReloadOnChange(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	file, uri := echoMember(t, "<kz:gateway><kz:reload.on-change>enabled</kz:reload.on-change></kz:gateway>"+
		`<xi:include xmlns:xi="http://www.w3.org/2001/XInclude" href="more.xml"/>`)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	file = filepath.Join(dir, "gateway.xml")
	const none = `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway"/>`
	// mount puts a version of both files in place as a kubelet does.
	mount := func(version, main, more string) {
		t.Helper()
		folder := filepath.Join(dir, version)
		if err := os.Mkdir(folder, 0o700); err != nil {
			t.Fatal(err)
		}
		for name, text := range map[string]string{"gateway.xml": main, "more.xml": more} {
			if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			_ = os.Symlink("..data/"+name, filepath.Join(dir, name))
		}
		if err := os.Symlink(version, filepath.Join(dir, "..data_tmp")); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(filepath.Join(dir, "..data_tmp"), filepath.Join(dir, "..data")); err != nil {
			t.Fatal(err)
		}
	}
	mount("..1", string(text), none)
	p := launch(t, false, "-config", file)
	p.waitFor("Started server successfully")

	mount("..2", strings.Replace(string(text), "more.xml", "other/more.xml", 1), none)
	if said := p.waitFor("other/more.xml: no such file"); !strings.Contains(said, "everything goes on as it was") {
		t.Errorf("nothing goes on:\n%s", said)
	}
	mustEcho(t, uri)

	if err := os.Mkdir(filepath.Join(dir, "other"), 0o700); err != nil {
		t.Fatal(err)
	}
	more := strings.Replace(none, "/>", "><service><name>more</name><accept>"+uri+"/more</accept><type>echo</type></service></gateway-config>", 1)
	if err := os.WriteFile(filepath.Join(dir, "other", "more.xml"), []byte(more), 0o600); err != nil {
		t.Fatal(err)
	}
	if said := p.waitFor("INFO  reloaded"); strings.Contains(said, "not reloaded") {
		t.Errorf("a fault is said twice:\n%s", said)
	}
	mustEcho(t, uri+"/more")
	p.signal(syscall.SIGTERM)
	if code := p.exit(); code != 0 {
		t.Errorf("exit status %d", code)
	}
}
