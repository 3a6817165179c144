//go:build linux

package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A command line that is wrong is answered by the one that may have been meant.
func TestCommandLinesThatAreNearlyRight(t *testing.T) {
	testkit.Slow(t)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "my gateway.xml"), []byte("<gateway-config/>"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "gateway.conf"), []byte("<gateway-config/>"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ line, want string }{
		{"member.xml", "member.xml is not a command; did you mean 'kzfast -config member.xml'?"},
		{"gateway.conf", "did you mean 'kzfast -config gateway.conf'?"},
		{"start", "did you mean 'kzfast run'?"},
		{"validate", "did you mean 'kzfast check FILE'?"},
		{"members --version", "did you mean 'kzfast version'?"},
		{"memers", "Did you mean this?\n\tmembers"},
		{"check", " which file? For example: kzfast check 'my gateway.xml'\n"},
		{"migrate", " which file? For example: kzfast migrate "},
		{"client", "kzfast: client needs URI\n"},
		{"client ws://a ws://b", "kzfast: client takes URI, not 2 arguments\n"},
		{"members all", "kzfast: members takes no argument, such as \"all\"\n"},
		{"reload member.xml", "kzfast: reload queries a running gateway; did you mean 'kzfast reload --config member.xml'?\n"},
		{"-config", "\n\nkzfast: flag needs an argument: --config\n"},
	} {
		cmd := exec.Command(os.Args[0], strings.Fields(c.line)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), asCommand+"=1")
		said, err := cmd.CombinedOutput()
		var failed *exec.ExitError
		if !errors.As(err, &failed) || failed.ExitCode() != exitUsage || !strings.Contains(string(said), c.want) {
			t.Errorf("kzfast %s: %v, want status %d and %q; said:\n%s", c.line, err, exitUsage, c.want, said)
		}
	}
}
