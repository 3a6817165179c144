package conf

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const includingHead = `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:xi="http://www.w3.org/2001/XInclude">`

// writeFiles fills a folder and returns it.
func writeFiles(t testing.TB, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// Files that include one another cannot keep the loader busy or fill the memory.
func TestIncludesAreBounded(t *testing.T) {
	testkit.Slow(t)
	files := map[string]string{
		"wide.xml":  includingHead + strings.Repeat(`<xi:include href="wide0.xml"/>`, 300) + `</gateway-config>`,
		"large.xml": includingHead + strings.Repeat(`<xi:include href="big.xml"/>`, 3) + `</gateway-config>`,
		"big.xml":   includingHead + `<!--` + strings.Repeat(" ", fileSize.max/2) + `--></gateway-config>`,
		"deep.xml":  includingHead + `<xi:include href="deep0.xml"/></gateway-config>`,
	}
	for i := range includeDepth.max + 1 {
		files[fmt.Sprintf("wide%d.xml", i)] = includingHead + strings.Repeat(fmt.Sprintf(`<xi:include href="wide%d.xml"/>`, i+1), 300) + `</gateway-config>`
		files[fmt.Sprintf("deep%d.xml", i)] = includingHead + fmt.Sprintf(`<xi:include href="deep%d.xml"/></gateway-config>`, i+1)
	}
	files["wide9.xml"] = includingHead + `</gateway-config>`
	dir := writeFiles(t, files)
	for name, want := range map[string]string{
		"wide.xml": `the limit "file size" of 8 MB`, "large.xml": `the limit "file size" of 8 MB`, "deep.xml": `the limit "includes" of 16`,
	} {
		c, ds := Load(filepath.Join(dir, name), Options{})
		if c != nil || !strings.Contains(ds.String(), want) {
			t.Errorf("%s: %v, %.300s; want %q", name, c, ds, want)
		}
	}
}

// A configuration that has been read once can be loaded without its files.
func TestFiles(t *testing.T) {
	dir := writeFiles(t, map[string]string{
		"main.xml": includingHead + `<xi:include href="service.xml"/></gateway-config>`,
		"service.xml": `<service xmlns="http://xmlns.kaazing.org/2016/06/gateway">
			<name>s</name><accept>ws://h:1/</accept><type>echo</type></service>`,
	})
	main := filepath.Join(dir, "main.xml")
	first, ds := Load(main, Options{})
	if ds.Failed() {
		t.Fatal(ds)
	}
	files := first.Files()
	if got := files.Paths(); !slices.Equal(got, []string{main, filepath.Join(dir, "service.xml")}) {
		t.Errorf("files %q", got)
	}
	if !files.Equal(files.Again()) {
		t.Error("the files have changed by themselves")
	}
	if err := os.Remove(filepath.Join(dir, "service.xml")); err != nil {
		t.Fatal(err)
	}
	if files.Equal(files.Again()) {
		t.Error("a file that is gone is no change")
	}
	if again, ds := Load(main, Options{Files: files}); ds.Failed() || again.Service("s") == nil {
		t.Errorf("loaded from memory: %v", ds)
	}
	failed := make(Files)
	if _, ds := Load(main, Options{Files: failed}); !ds.Failed() || !slices.Equal(failed.Paths(), files.Paths()) {
		t.Errorf("%v; looked for %q", ds, failed.Paths())
	}
}
