package rulestest

import (
	"flag"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

var patience = flag.Duration("patience", testkit.Patience, "how long to wait for what must happen")

func TestMain(m *testing.M) {
	flag.Set("test.parallel", "32") // most cells only wait; go test -parallel is parsed later
	debug.SetGCPercent(400)         // a thousand short-lived gateways would spend a fifth of their time collecting
	os.Exit(m.Run())
}

// await waits until done reports true.
func await(t testing.TB, what string, done func() bool) {
	t.Helper()
	if !holdsWithin(*patience, done) {
		t.Fatalf("not within %v: %s", *patience, what)
	}
}

// holdsWithin polls with a backoff: most waits are short, and some conditions cost a request to the admin API.
func holdsWithin(limit time.Duration, done func() bool) bool {
	end := time.Now().Add(limit)
	for pause := time.Millisecond; !done(); pause = min(2*pause, 50*time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
		<-time.After(pause)
	}
	return true
}

// tempDir is t.TempDir with a name that is short enough for a Unix socket.
func tempDir(t testing.TB) string {
	dir, err := os.MkdirTemp("", "kz")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// writeFile replaces a file in one step, since gateways watch some, and returns its path.
func writeFile(t testing.TB, dir, name, content string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	if err := os.WriteFile(file+".new", []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(file+".new", file); err != nil {
		t.Fatal(err)
	}
	return file
}
