package conf

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session/mode"
)

func TestReferenceIsPublished(t *testing.T) {
	for file, want := range map[string]string{
		"../docs/reference/configuration.md":  referencePage(true),
		"../docs/reference/legacy-options.md": legacyPage(),
	} {
		if *update {
			if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(file); err != nil || string(got) != want {
			t.Errorf("%s differs from the registry (%v); run: make golden", file, err)
		}
	}
}

// Scripts look up options in the output of 'kzfast types' by the heading of their block.
func TestServiceTableHasEveryRow(t *testing.T) {
	blocks := make(map[string]string)
	for _, s := range strings.Split(ServiceTable(), "\n## ") {
		name, rows, _ := strings.Cut(s, "\n")
		blocks[name] += rows
	}
	for _, e := range Registry() {
		if !strings.Contains(blocks[e.Parent], "\n| `"+e.Name+"` |") {
			t.Errorf("no row for %s in %s", e.Name, e.Parent)
		}
	}
}

// examples returns the configurations that the reference shows.
func examples(t *testing.T) (ownSettings, severalFiles, pool string) {
	t.Helper()
	found := regexp.MustCompile("(?s)```xml\n(.*?)```").FindAllStringSubmatch(referenceIntro, -1)
	if len(found) != 3 {
		t.Fatalf("the reference has %d examples, want 3", len(found))
	}
	return found[0][1], found[1][1], found[2][1]
}

// What is not served has a sentence for who named it.
func TestUnservedRowsSayWhy(t *testing.T) {
	for _, e := range Registry() {
		if e.Alias == "" && e.State != Served && e.Note == "" {
			t.Errorf("%s/%s is %v without a word", e.Parent, e.Name, e.State)
		}
	}
}

// The examples in the table are configurations that work.
func TestOwnSettings(t *testing.T) {
	ownSettings, _, _ := examples(t)
	cfg := loadShown(t, map[string]string{"member.xml": ownSettings})
	if cfg.Gateway.DrainTimeout != 10*time.Second || cfg.Services[0].AcceptOptions.Compression != mode.GatewayCompression {
		t.Errorf("loaded as %+v", cfg)
	}
}

func TestSeveralFiles(t *testing.T) {
	ownSettings, severalFiles, _ := examples(t)
	cfg := loadShown(t, map[string]string{
		"member.xml":        severalFiles,
		"common.xml":        ownSettings,
		"services/echo.xml": `<service xmlns="http://xmlns.kaazing.org/2016/06/gateway"><name>another</name><accept>ws://localhost:8000/another</accept><type>echo</type></service>`,
	})
	if len(cfg.Services) != 2 {
		t.Errorf("loaded as %+v", cfg)
	}
}

// loadShown loads member.xml, which must have no faults.
func loadShown(t *testing.T, files map[string]string) *Config {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	cfg, faults := Load(filepath.Join(dir, "member.xml"), Options{})
	if cfg == nil || len(faults) > 0 {
		t.Fatal(faults)
	}
	return cfg
}
