//go:build linux

package main

import (
	"os"
	"strings"
	"testing"
)

func TestSingleGatewayIsCalledByItsHostName(t *testing.T) {
	t.Parallel()
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	s := newShell(t)
	s.startEcho("")
	if said := s.expect(0, host+" *", "members"); strings.Contains(said, "standalone") {
		t.Errorf("kzfast members said:\n%s", said)
	}
	for _, name := range []string{host, "standalone:0"} { // Scripts may use the ID.
		s.expect(0, "Nothing was changed", "reload", "--dry-run", "--member", name)
	}
}
