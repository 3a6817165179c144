package conf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPathsThatNeedARemovedWorkingDirectoryAreRefused(t *testing.T) {
	top := t.TempDir()
	config := func(body string) []byte { return []byte("<gateway-config>\n" + body + "</gateway-config>") }
	files := func(dir string) string {
		return "<service><name>a</name><accept>http://h:1/</accept><type>directory</type><properties><directory>" + dir + "</directory></properties></service>"
	}
	file, removed := filepath.Join(top, "gateway.xml"), filepath.Join(top, "release")
	if os.WriteFile(file, config(files("/")), 0o600) != nil || os.Mkdir(removed, 0o700) != nil {
		t.Fatal("cannot write the files")
	}
	t.Chdir(removed)
	if err := os.Remove(removed); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		path string
		o    Options
		at   string // at is the position of the error, or "" if the configuration is valid.
	}{
		"relative file":       {"../gateway.xml", Options{}, "../gateway.xml"},
		"absolute file":       {file, Options{}, ""},
		"relative web root":   {file, Options{Define: map[string]string{webDirName: "web"}}, "gateway.xml:2:"},
		"directory in a text": {"-", Options{Text: config(files("./www"))}, "stdin:2:"},
		"file in a text":      {"-", Options{Text: config("<kz:gateway><kz:access.log>../access.log</kz:access.log></kz:gateway>" + files("file:///srv"))}, "stdin:2:"},
		"socket in a text":    {"-", Options{Text: config(proxyTo("http.proxy", "http://h:1/", "", "http://unix:./app.sock:/"))}, "stdin:2:"},
		"absolute in a text":  {"-", Options{Text: config(files("file:///srv"))}, ""},
	} {
		c, found := Load(tt.path, tt.o)
		got := found.String()
		isRefused := c == nil && strings.Contains(got, tt.at) && strings.Contains(got, "the working directory, which has been removed")
		if tt.at == "" && c == nil || tt.at != "" && !isRefused {
			t.Errorf("%s: got %q, want an error at %q", name, got, tt.at)
		}
	}
}
