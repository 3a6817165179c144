package run

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestThreeMembers(t *testing.T) {
	b := &Bench{Out: t.TempDir()}
	writeScript(t, b.bin(own), `echo "${0##*/} $*"`)
	args, err := b.threeMembers([]string{b.bin(own), "-config", "a file.xml"})
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(args[0], args[1:]...).Output()
	got := slices.Sorted(strings.Lines(string(out)))
	want := []string{"member1 -D member=1 -config a file.xml\n", "member2 -D member=2 -config a file.xml\n", "member3 -D member=3 -config a file.xml\n"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

// TestFormed: two members that know all are not enough.
func TestFormed(t *testing.T) {
	const (
		two = "target list: [ws://127.0.0.1:21080/echo, ws://127.0.0.2:21080/echo]\n"
		all = "target list: [ws://127.0.0.1:21080/echo, ws://127.0.0.2:21080/echo, ws://127.0.0.3:21080/echo]\n"
	)
	for _, c := range []struct {
		log    string
		formed bool
	}{{two + all + all, false}, {two + all + all + all, true}} {
		p := &process{log: filepath.Join(t.TempDir(), "log")}
		if err := os.WriteFile(p.log, []byte(c.log), 0o600); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		if err := p.formed(ctx); (err == nil) != c.formed {
			t.Errorf("got %v of\n%s", err, c.log)
		}
		cancel()
	}
}
