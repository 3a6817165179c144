package migrate

import (
	"bytes"
	"errors"
	"flag"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// host knows the one name that leads to both members of the samples.
type host struct{}

func (host) LookupHost(name string) ([]netip.Addr, error) {
	if name == "example.com" {
		return []netip.Addr{netip.MustParseAddr("172.19.19.4"), netip.MustParseAddr("172.19.19.5")}, nil
	}
	return nil, errors.New("no such host")
}

func (host) Interfaces() ([]conf.Interface, error) { return nil, nil }
func (host) OpensMissing(netip.Addr) bool          { return false }

const legacy = "../../../conf/testdata/legacy/"

// Each namespace has a file, beside the samples of a cluster and of a single gateway.
func TestGolden(t *testing.T) {
	sets := map[string][]string{
		"cluster": {legacy + "cluster-member-1-config.xml", legacy + "cluster-member-2-config.xml"},
		"default": {legacy + "gateway-config.xml"},
	}
	files, err := filepath.Glob("testdata/*.xml")
	if err != nil || len(files) < 10 {
		t.Fatal(files, err)
	}
	for _, f := range files {
		if name := strings.TrimSuffix(filepath.Base(f), ".xml"); name != "users" {
			sets[name] = []string{f}
		}
	}
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for name, files := range sets {
		t.Run(name, func(t *testing.T) {
			t.Chdir(filepath.Dir(files[0]))
			var sources []Source
			for _, f := range files {
				sources = append(sources, Source{Name: filepath.Base(f), Text: read(t, filepath.Base(f))})
			}
			p := run(sources, conf.Options{}, host{})
			var text bytes.Buffer
			if err := p.WriteText(&text); err != nil {
				t.Error(err)
			}
			for _, f := range p.Files {
				if f.New != string(f.Text) {
					golden(t, here, f.Name+".new", []byte(f.New))
				}
				if _, found := conf.Parse(f.Target, []byte(f.New), conf.Options{}); found.Failed() {
					t.Errorf("%s is refused:\n%s", f.Target, found)
				}
				if old, _ := conf.Parse(f.Name, f.Text, conf.Options{}); old != nil {
					sameMeaning(t, old, f.cfg)
				}
			}
			golden(t, here, name+".report", text.Bytes())
		})
	}
}

func read(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// golden compares a text with a file, or writes it.
func golden(t *testing.T, here, name string, got []byte) {
	t.Helper()
	file := filepath.Join(here, "testdata", "golden", name)
	if *update {
		if err := os.WriteFile(file, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, _ := os.ReadFile(file); !bytes.Equal(got, want) {
		t.Errorf("%s differs; look at it with: go test ./internal/command/migrate -update && git diff\n%s", file, got)
	}
}
