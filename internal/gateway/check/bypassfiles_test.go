//go:build unix

package check

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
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

func TestWhichDotfilesGetANote(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files, properties string
		defaults          conf.DefaultsVersion
		want              string
	}{
		"none":                 {files: "index.html a.b/c.d"},
		"the likely one first": {files: ".DS_Store .git/config", want: "http://h:80/.git/config is served"},
		"any other":            {files: "a/b/.npmrc", want: "http://h:80/a/b/.npmrc is served"},
		"meant to be public":   {files: ".well-known/security.txt .nojekyll a/.gitkeep ..data/index.html"},
		"inside .well-known":   {files: ".well-known/.env", want: "/.well-known/.env"},
		"chosen":               {files: ".env", properties: "<kz:dotfiles>serve</kz:dotfiles>"},
		"hidden":               {files: ".env", properties: "<kz:dotfiles>hide</kz:dotfiles>"},
		"later defaults":       {files: ".env", defaults: conf.Defaults14},
		"no directory":         {},
	} {
		t.Run(name, func(t *testing.T) {
			www := filepath.Join(t.TempDir(), "www")
			writeFiles(t, www, strings.Fields(c.files)...)
			wantNote(t, FindBypasses(load(t, t.TempDir(), conf.Options{Defaults: c.defaults}, directory("h/", www, c.properties))), c.want)
		})
	}
}

func TestDotfileThatLinksOutside(t *testing.T) {
	t.Parallel()
	dir, www := t.TempDir(), t.TempDir()
	symlink(t, filepath.Join(dir, "users.xml"), filepath.Join(www, ".env"))
	symlink(t, www, filepath.Join(www, "loop"))
	wantNote(t, FindBypasses(load(t, dir, conf.Options{}, directory("h/", www, ""))), "")
	wantNote(t, FindBypasses(load(t, dir, conf.Options{}, directory("h/", www, "<kz:symbolic-links>follow</kz:symbolic-links>"))), "/.env")
}

func TestLargeDirectoryIsReadInPart(t *testing.T) {
	t.Parallel()
	const limit = 10
	www := t.TempDir()
	for i := range 5 * limit {
		writeFiles(t, www, fmt.Sprintf("%d/a", i), fmt.Sprintf("%d.txt", i))
	}
	writeFiles(t, www, ".env")
	cfg := load(t, t.TempDir(), conf.Options{}, directory("h/", www, ""))
	seen := 0
	findFile(cfg.Services[0].Directory, "", limit, func(string) bool { seen++; return false })
	if seen > limit {
		t.Errorf("looked at %d files, want at most %d", seen, limit)
	}
	table := newRouteTable(cfg)
	if name, _ := findDotfile(table, table.all[0], 1); name != "/.env" {
		t.Errorf("got %q, want /.env", name)
	}
}

func TestNestedDirectories(t *testing.T) {
	t.Parallel()
	dir, o := t.TempDir(), conf.Options{Defaults: conf.Defaults15}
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
