package conf

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

const tableFile = "../docs/reference/configuration.md"

// docs/reference/configuration.md is what 'kzfast types' prints.
func TestServiceTableIsPublished(t *testing.T) {
	if *update {
		if err := os.WriteFile(tableFile, []byte(ServiceTable()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(tableFile)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != ServiceTable() {
		t.Errorf("%s is not what the registry says; run: make golden", tableFile)
	}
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
	cfg := loadShown(t, map[string]string{"member.xml": ownSettings})
	if cfg.Gateway.DrainTimeout != 10*time.Second || !cfg.Services[0].AcceptOptions.Compression {
		t.Errorf("loaded as %+v", cfg)
	}
}

func TestSeveralFiles(t *testing.T) {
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
