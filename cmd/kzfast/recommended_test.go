//go:build linux

package main

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestNewWritesWhatRunUses(t *testing.T) {
	t.Parallel()
	for _, flags := range []string{
		"--behind echo",
		"--behind http://localhost:3000 --front :8080 --compression --grace 30s --pages https://www.example.com",
		"--behind /api/=http://localhost:3000/ --files " + t.TempDir(),
		"--behind ws://localhost:9000/chat --behind ws://localhost:9001/chat --sticky --handover resume",
		"--behind http://app.internal:3000 --front :8080 --sticky --health-check /up",
		"--behind tcp://localhost:7000 --trusted-proxies 10.0.0.0/8 --probe-listen :9001",
	} {
		var f filelessFlags
		run := new(cobra.Command)
		f.add(run)
		if err := run.ParseFlags(strings.Fields(flags)); err != nil {
			t.Fatal(err)
		}
		used := conf.Options{Define: make(map[string]string)}
		testkit.Must(f.configure(&used, io.Discard))
		file := filepath.Join(t.TempDir(), "member.xml")
		said := testkit.Must(output(newNew(), append(strings.Fields(flags), file)...))
		if written := string(testkit.Must(os.ReadFile(file))); written != string(used.Text) || versionOfDefaults.MatchString(said+written) {
			t.Errorf("%s: new says\n%s\nand writes\n%s\nbut run uses\n%s", flags, said, written, used.Text)
		}
	}
}

// A member that runs from flags must not listen on further interfaces, which its user has no file to learn of.
func TestOnlyAFileListensAtEveryAddressOfItsName(t *testing.T) {
	t.Parallel()
	flags := strings.Fields("--behind echo --front ws://gw.example.com:8000/ --hosts gw1.example.com,gw2.example.com")
	const option = "<kz:addresses>"
	if shown := testkit.Must(output(newNew(), append(flags, "-")...)); strings.Contains(shown, option) {
		t.Errorf("run uses\n%s", shown)
	}
	file := filepath.Join(t.TempDir(), "member.xml")
	testkit.Must(output(newNew(), append(flags, file)...))
	if written := string(testkit.Must(os.ReadFile(file))); !strings.Contains(written, option) {
		t.Errorf("new writes\n%s", written)
	}
}

// versionOfDefaults matches a flag, a variable, a value or an attribute that selects a version of the defaults.
var versionOfDefaults = regexp.MustCompile(`(?i).*(--defaults|_defaults|defaults[ =:"]+1\.\d).*`)

func TestHelpAndGuidesNameNoVersionOfTheDefaults(t *testing.T) {
	t.Parallel()
	root := newRoot()
	texts := make(map[string]string)
	for _, cmd := range append(root.Commands(), root) {
		texts[cmd.CommandPath()] = cmd.Long + cmd.UsageString()
	}
	for _, pattern := range []string{"README.md", "docs/*.md", "docs/recipes/*.md", "conf/examples/*", "release/package/*.xml"} {
		for _, page := range testkit.Must(filepath.Glob("../../" + pattern)) {
			texts[page] = string(testkit.Must(os.ReadFile(page)))
		}
	}
	for name, text := range texts {
		for _, line := range versionOfDefaults.FindAllString(text, -1) {
			if !strings.Contains(line, "rollback") { // to release 1.9.0, which needs the version
				t.Errorf("%s: %s", name, line)
			}
		}
	}
}
