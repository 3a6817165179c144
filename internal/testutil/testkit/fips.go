package testkit

import (
	"crypto/fips140"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// WithStrictFIPS runs body in a new process with GODEBUG=fips140=only. t must be a top-level test.
func WithStrictFIPS(t *testing.T, body func()) {
	t.Helper()
	if fips140.Enforced() {
		body()
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), "GODEBUG=fips140=only")
	if out, err := child.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()+" ") {
		t.Fatalf("%v\n%s", err, out)
	}
}
