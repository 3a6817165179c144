package main

import (
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/util/build"
)

// TestGoInstall installs the newest commit as 'go install github.com/kzfast/kzfast/cmd/kzfast@latest' does,
// from a module proxy in a folder. The program knows which release and commit it is, and has its GODEBUG defaults.
//
//ci:must-run // the program knows what it was built from
func TestGoInstall(t *testing.T) {
	const module = "github.com/kzfast/kzfast"
	commit := strings.TrimSpace(run(t, "git", "-C", "..", "rev-parse", "--short=12", "HEAD"))
	at, err := time.Parse(time.RFC3339, strings.TrimSpace(run(t, "git", "-C", "..", "log", "-1", "--format=%cI")))
	if err != nil {
		t.Fatal(err)
	}
	version := "v0.0.0-" + at.UTC().Format("20060102150405") + "-" + commit
	dir := t.TempDir()
	proxy := filepath.Join(dir, "proxy", module, "@v")
	if err := os.MkdirAll(proxy, 0o755); err != nil {
		t.Fatal(err)
	}
	goMod, err := os.ReadFile("../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	info := fmt.Sprintf(`{"Version":%q,"Time":%q}`, version, at.UTC().Format(time.RFC3339))
	for name, text := range map[string]string{"list": "", "../@latest": info, version + ".info": info, version + ".mod": string(goMod)} {
		if err := os.WriteFile(filepath.Join(proxy, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	// A module has neither the modules in folders of its own nor links.
	run(t, "git", "-C", "..", "archive", "--format=zip", "--prefix="+module+"@"+version+"/", "--output="+filepath.Join(proxy, version+".zip"), "HEAD",
		".", ":!bench", ":!e2e", ":!release", ":!deploy/helm/kzfast/files")

	known := strings.TrimSpace(run(t, "go", "env", "GOMODCACHE"))
	install := exec.Command("go", "install", module+"/cmd/kzfast@latest")
	install.Dir = dir
	install.Env = append(os.Environ(), "GOBIN="+dir, "GOMODCACHE="+filepath.Join(dir, "modules"), "GOPROXY=file://"+filepath.Join(dir, "proxy")+",file://"+filepath.Join(known, "cache/download"),
		"GOSUMDB=off", "GOGC=400", "GOFLAGS=-modcacherw -trimpath", "CGO_ENABLED=0") // the last two share what the release has compiled
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("go install: %v\n%s", err, out)
	}
	built, err := buildinfo.ReadFile(filepath.Join(dir, "kzfast"))
	if err != nil {
		t.Fatal(err)
	}
	for _, setting := range []string{"tlsdemote256ecc=0", "x509sslcertoverrideplatform=0"} {
		if !strings.Contains(built.String(), setting) {
			t.Errorf("the program lacks the GODEBUG default %s", setting)
		}
	}
	said := run(t, filepath.Join(dir, "kzfast"), "version")
	release := build.This().Release
	if !strings.HasPrefix(said, "kzfast "+release+" "+commit+" ") || !strings.HasSuffix(said, " "+at.UTC().Format(time.RFC3339)+"\n") {
		t.Errorf("kzfast version prints %q; want release %s, commit %s of %s", said, release, commit, at)
	}
}
