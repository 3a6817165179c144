//go:build unix

package check

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func directory(accept, path, properties string) string {
	return "<accept>http://" + accept + "</accept><type>directory</type><properties><directory>file://" + path + "</directory>" + properties + "</properties>"
}

func symlink(t *testing.T, to, name string) {
	t.Helper()
	if err := os.Symlink(to, name); err != nil {
		t.Fatal(err)
	}
}

func TestLargeDirectoryIsReadInPart(t *testing.T) {
	t.Parallel()
	const limit = 10
	www := t.TempDir()
	for i := range 5 * limit {
		writeFiles(t, www, fmt.Sprintf("%d/a", i), fmt.Sprintf("%d.txt", i))
	}
	cfg := load(t, t.TempDir(), conf.Options{}, directory("h/", www, ""))
	seen := 0
	findFile(cfg.Services[0].Directory, "", limit, func(string) bool { seen++; return false })
	if seen > limit {
		t.Errorf("looked at %d files, want at most %d", seen, limit)
	}
}

func TestNestedDirectories(t *testing.T) {
	t.Parallel()
	dir, o := t.TempDir(), conf.Options{Kind: conf.KzfastFile}
	writeFiles(t, dir, "www/private/a.txt", "www/.private/a.txt", "www2/a.txt")
	symlink(t, "www/private", filepath.Join(dir, "link"))
	for folder, want := range map[string]string{
		"www/private": "http://h:80/private/a.txt bypasses", "link": "/private/a.txt", "www/later": "/later/ ",
		"www/.private": "", "www2": "", ".": "",
	} {
		public, protected := directory("h/", dir+"/www", ""), directory("h/staff/", dir+"/"+folder, "")+needs("*")
		t.Run(folder, func(t *testing.T) { wantNote(t, FindBypasses(load(t, dir, o, public, protected)), want) })
	}
}
