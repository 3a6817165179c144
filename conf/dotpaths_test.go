package conf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDotPathsAndWhereCheckLooks(t *testing.T) {
	root := t.TempDir()
	if err := os.MkdirAll(filepath.Join(root, "app", "dist"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		version                Kind
		written, want, warning string
	}{
		{KaazingFile, "./dist", "web/dist", "/web/dist does not exist; for /app/dist write ./dist"},
		{KzfastFile, "dist", "web/dist", "/web/dist does not exist; for /app/dist write ./dist"},
		{KzfastFile, "./dist/", "app/dist", ""},
		{KzfastFile, "../build", "build", "means /build, which does not exist"},
		{KzfastFile, "elsewhere", "web/elsewhere", ""},
		{KzfastFile, "./", "web", ""},
		{KzfastFile, "./dist/..", "web", ""},
	} {
		text := document(directoryWith(element("directory", tt.written) + element("error-pages-directory", "./errors")))
		c, faults := Parse(filepath.Join(root, "app", "a.xml"), []byte(text), Options{Kind: tt.version})
		if c == nil {
			t.Fatal(faults)
		}
		d := c.Services[0].Directory
		if d.Directory != filepath.Join(root, tt.want) || (d.ErrorPages == filepath.Join(root, "app", "errors")) != (tt.version == KzfastFile) {
			t.Errorf("%+v: got %s and %s", tt, d.Directory, d.ErrorPages)
		}
		if got := strings.ReplaceAll(c.CheckDirectories().String(), root, ""); !strings.Contains(got, tt.warning) || tt.warning == "" && got != "" {
			t.Errorf("%+v: check says %q", tt, got)
		}
	}
}
