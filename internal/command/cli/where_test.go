package cli

import (
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWhoIsTrusted(t *testing.T) {
	for _, c := range []struct {
		user, owner int
		want        bool
	}{{1000, 1000, true}, {1000, 0, true}, {0, 1000, true}, {1000, 1001, false}} {
		if got := trusts(c.user, c.owner); got != c.want {
			t.Errorf("user %d trusts the socket of %d: %v", c.user, c.owner, got)
		}
	}
	dir, err := os.MkdirTemp("", "kz") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	l, err := net.Listen("unix", filepath.Join(dir, "own.sock"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if live, _ := answering(dir); len(live) != 1 {
		t.Errorf("own sockets: %v", live)
	}
}

// A member may send what it likes as its log.
func TestLogDoesNotSteerTheTerminal(t *testing.T) {
	var out strings.Builder
	if err := copyLog(&out, strings.NewReader("INFO  \x1b]0;x\a\u009b2J\n\tmain.go\n"), slog.LevelDebug); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); got != "INFO  �]0;x��2J\n    main.go\n" {
		t.Errorf("%q", got)
	}
}
