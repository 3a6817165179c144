//go:build linux

package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// oldHome is a folder with a configuration of KAAZING Gateway and what belongs to it.
func oldHome(t *testing.T, config string) (conf string) {
	t.Helper()
	home := t.TempDir()
	conf = filepath.Join(home, "conf")
	for name, from := range map[string]string{
		"conf/gateway-config.xml": config,
		"conf/users.xml":          "../../internal/command/migrate/testdata/users.xml",
		"conf/jaas-config.xml":    "../../conf/testdata/legacy/jaas-config.xml",
		"web/base/index.html":     "",
		"web/extras/index.html":   "",
	} {
		text := []byte("hello")
		if from != "" {
			var err error
			if text, err = os.ReadFile(from); err != nil {
				t.Fatal(err)
			}
		}
		file := filepath.Join(home, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return conf
}

// What 'kzfast migrate' writes starts and answers, whatever the release it was written for.
func TestMigratedConfigurationsRun(t *testing.T) {
	testkit.Slow(t)
	const legacy = "../../conf/testdata/legacy/"
	files, err := filepath.Glob("../../internal/command/migrate/testdata/[2de]*.xml")
	if err != nil || len(files) < 9 {
		t.Fatal(files, err)
	}
	for _, f := range append(files, legacy+"gateway-config.xml", legacy+"cluster-member-1-config.xml") {
		t.Run(filepath.Base(f), func(t *testing.T) {
			t.Parallel()
			dir, port, gossip := oldHome(t, f), strconv.Itoa(freeport.New(t)), strconv.Itoa(freeport.New(t))
			out := filepath.Join(dir, "new.xml")
			m := launch(t, false, "migrate", filepath.Join(dir, "gateway-config.xml"), "-o", out)
			if text, status := m.rest(), m.exit(); status > 1 {
				t.Fatalf("status %d: %s", status, text)
			}
			text, err := os.ReadFile(out)
			if err != nil {
				t.Fatal(err)
			}
			text = []byte(strings.ReplaceAll(string(text), "224.2.2.44:44444", "224.2.2.44:"+gossip))
			if err := os.WriteFile(out, text, 0o600); err != nil {
				t.Fatal(err)
			}
			args, gateway := []string{"-config", out}, "localhost"
			if strings.HasPrefix(filepath.Base(f), "cluster") {
				gateway = "127.0.0.1" // the balancer's; the service is on the node
			}
			for name, value := range map[string]string{
				"host": "localhost", "port": port, "gossip": gossip, "feed": gossip,
				"gateway.hostname": gateway, "node.hostname": "localhost", "gateway.ip.address": "127.0.0.1",
				"client.port": port, "cluster.port": gossip,
			} {
				args = append(args, "-D", name+"="+value)
			}
			p := launch(t, false, args...)
			p.waitFor("Started server successfully")
			go p.out.WriteTo(new(strings.Builder))
			mustEcho(t, "ws://localhost:"+port+"/echo")
			p.signal(syscall.SIGTERM)
			if status := p.exit(); status != 0 {
				t.Errorf("exit status %d", status)
			}
		})
	}
}

// The three steps of docs/migration.md.
func TestMigrationPage(t *testing.T) {
	page, err := os.ReadFile("../../docs/migration.md")
	if err != nil {
		t.Fatal(err)
	}
	steps := regexp.MustCompile("(?m)^```sh\nkzfast (.*)\n```$").FindAllStringSubmatch(string(page), -1)
	if len(steps) != 3 {
		t.Fatalf("%d steps in docs/migration.md", len(steps))
	}
	port := strconv.Itoa(freeport.New(t))
	t.Setenv("GATEWAY_OPTS", "-Dhost=127.0.0.1 -Dport="+port)
	t.Chdir(oldHome(t, "../../internal/command/migrate/testdata/2014-09.xml"))
	for _, s := range steps[:2] {
		p := launch(t, false, strings.Fields(s[1])...)
		if text := p.rest(); p.exit() != 0 {
			t.Errorf("kzfast %s: status %d\n%s", s[1], p.exit(), text)
		}
	}
	if report, _ := os.ReadFile("migration.html"); !strings.Contains(string(report), "gateway-config.xml.new") {
		t.Errorf("migration.html is\n%s", report)
	}
	p := launch(t, false, strings.Fields(steps[2][1])...)
	p.waitFor("Started server successfully")
	go p.out.WriteTo(new(strings.Builder))
	mustEcho(t, "ws://127.0.0.1:"+port+"/echo")
}

// The files of several members go to a folder, which is made.
func TestMigrateToNewFolder(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "new", "conf")
	p := launch(t, false, "migrate", "-o", folder, "../../conf/testdata/legacy/cluster-member-1-config.xml", "../../conf/testdata/legacy/cluster-member-2-config.xml")
	text := p.rest()
	if files, err := os.ReadDir(folder); err != nil || len(files) != 2 {
		t.Errorf("%v, %v\n%s", files, err, text)
	}
}

// What the user names as output gets the text, and stays what it is.
func TestOutputStaysWhatItIs(t *testing.T) {
	old := filepath.Join(oldHome(t, "../../internal/command/migrate/testdata/2014-09.xml"), "gateway-config.xml")
	t.Chdir(t.TempDir())
	if err := errors.Join(os.WriteFile("real.xml", nil, 0o600), os.Symlink("real.xml", "link.xml"), os.Symlink(os.DevNull, "nowhere")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"link.xml", "nowhere"} {
		if said, err := output(newMigrate(), old, "-o", name, "--report", "nowhere"); err != nil && strings.Contains(said, "kzfast:") {
			t.Errorf("migrate -o %s: %v\n%s", name, err, said)
		}
		for what, command := range map[string]func() (string, error){
			"new":         func() (string, error) { return output(newNew(), name, "--behind", "echo", "--force") },
			"keys --make": func() (string, error) { return output(newKeys(), "--make", "nowhere") },
		} {
			if said, err := command(); err != nil {
				t.Errorf("%s to %s: %v\n%s", what, name, err, said)
			}
		}
		if info, err := os.Lstat(name); err != nil || info.Mode().Type() != os.ModeSymlink {
			t.Errorf("%s is a link no more: %v, %v", name, info, err)
		}
	}
	if text, _ := os.ReadFile("real.xml"); !strings.Contains(string(text), "</gateway-config>") {
		t.Errorf("where the link leads there is %q", text)
	}
	if info, err := os.Stat("nowhere"); err != nil || info.Mode()&os.ModeDevice == 0 {
		t.Errorf("%v, %v", info, err)
	}
}
