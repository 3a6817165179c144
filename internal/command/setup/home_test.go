package setup

import (
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func newHome(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "gateway")
	if _, err := Make(dir, "/usr/bin/kzfast"); err != nil {
		t.Fatal(err)
	}
	return dir
}

// read answers the text of each file by its name.
func read(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := make(map[string]string)
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(path)
		files[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// TestConfigurationsAreRight also takes the example of a proxy out of its comment.
func TestConfigurationsAreRight(t *testing.T) {
	dir := newHome(t)
	load := func(path string) *conf.Config {
		t.Helper()
		c, faults := conf.Load(path, conf.Options{Define: map[string]string{"GATEWAY_HOME": dir}, Strict: true})
		if len(faults) > 0 {
			t.Errorf("%s:\n%v", path, faults)
		}
		return c
	}
	for folder, kind := range map[string]conf.Kind{"conf": conf.KzfastFile, "web/extras/samples/cluster": conf.KaazingFile} {
		members := []*conf.Config{load(filepath.Join(dir, folder, "cluster-member-1-config.xml")), load(filepath.Join(dir, folder, "cluster-member-2-config.xml"))}
		if faults := conf.CheckMembers(members, nil); len(faults) > 0 {
			t.Errorf("members of %s: %v", folder, faults)
		}
		if got := members[0].Kind(); got != kind {
			t.Errorf("%s has a %s, want a %s", folder, got, kind)
		}
	}
	path := filepath.Join(dir, "conf", "gateway-config.xml")
	load(path)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, example, _ := strings.Cut(string(text), "the address of your backend.\n")
	if err := os.WriteFile(path, []byte(before+"-->"+strings.Replace(example, "-->", "", 1)), 0o644); err != nil {
		t.Fatal(err)
	}
	if c := load(path); c != nil && c.Service("broker") == nil {
		t.Error("the example is no service")
	}
}

func TestNothingIsWrittenOver(t *testing.T) {
	dir := newHome(t)
	if err := os.Remove(filepath.Join(dir, "conf", "gateway-config.xml")); err != nil {
		t.Fatal(err)
	}
	before := read(t, dir)
	_, err := Make(dir, "/usr/bin/kzfast")
	if err == nil {
		t.Fatal("a second home was made over the first")
	}
	for path := range before {
		if !strings.Contains(err.Error(), path+"\n") {
			t.Errorf("%s is not named in: %v", path, err)
		}
	}
	if !maps.Equal(read(t, dir), before) {
		t.Error("files have changed")
	}
}

func TestSecretsAreNew(t *testing.T) {
	one, other := newHome(t), newHome(t)
	for _, name := range []string{"cluster.key", "keystore.pem", "jaas-config.xml"} {
		a, err := os.ReadFile(filepath.Join(one, "conf", name))
		if err != nil {
			t.Fatal(err)
		}
		b, _ := os.ReadFile(filepath.Join(other, "conf", name))
		if string(a) == string(b) {
			t.Errorf("two homes have the same %s", name)
		}
		if info, err := os.Stat(filepath.Join(one, "conf", name)); err != nil || info.Mode().Perm() != secret {
			t.Errorf("%s can be read by others: %v, %v", name, info.Mode(), err)
		}
	}
}

// TestStartScript starts a program that says how it was started, by a link to the script.
func TestStartScript(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "my gateway")
	program := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho \"$GATEWAY_OPTS|$*\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	if _, err := Make(dir, program); err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "start")
	if err := os.Symlink(filepath.Join(dir, "bin/gateway.start"), link); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ home, opts, want string }{
		{"", "-Da=b", `-DGATEWAY_HOME="` + dir + `" -Da=b|--config x.xml`},
		{"/other", "", `-DGATEWAY_HOME="/other" |--config x.xml`},
	} {
		start := exec.Command(link, "--config", "x.xml")
		start.Env = append(os.Environ(), "GATEWAY_HOME="+c.home, "GATEWAY_OPTS="+c.opts)
		if out, err := start.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != c.want {
			t.Errorf("got %s, want %s; %v", out, c.want, err)
		}
	}
}
