package access

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// serveSocket opens a socket until the test, or end, ends it.
func serveSocket(t *testing.T, c *Control, path string) (end func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	socket, err := c.ServeSocket(ctx, path)
	if err != nil {
		t.Fatal(err)
	}
	end = func() { cancel(); socket.Wait() }
	t.Cleanup(end)
	return end
}

func atSocket(t *testing.T, path string) *http.Client {
	c := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", path)
	}}}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

func shortFolder(t *testing.T) string { // t.TempDir may be too long for a socket
	t.Helper()
	dir, err := os.MkdirTemp("", "kz")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func TestSocket(t *testing.T) {
	d := newOffice(t)
	dir := shortFolder(t)
	path := filepath.Join(dir, "run", "gw.sock")
	end := serveSocket(t, d.Control, path)
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
	if _, err := d.ServeSocket(t.Context(), path); !errors.Is(err, ErrBusy) {
		t.Errorf("a second gateway: %v", err)
	}
	res, err := atSocket(t, path).Post("http://kzfast/drain", "", nil)
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("drain at the socket: %v, %v", res, err)
	}
	res.Body.Close()
	if me, err := user.Current(); err == nil && runtime.GOOS == "linux" {
		if !d.did(me.Username + " /drain") {
			t.Errorf("%s did %v", me.Username, d.done)
		}
	}
	end()
	if left, _ := os.ReadDir(filepath.Dir(path)); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
	stale, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	if err != nil {
		t.Fatal(err)
	}
	stale.SetUnlinkOnClose(false)
	stale.Close()
	serveSocket(t, d.Control, path)
}

func TestSocketsThatAreRefused(t *testing.T) {
	d := newOffice(t)
	dir := shortFolder(t)
	shared, precious := filepath.Join(dir, "shared"), filepath.Join(dir, "precious")
	if err := errors.Join(os.Mkdir(shared, 0o700), os.Chmod(shared, 0o777), os.WriteFile(precious, []byte("x"), 0o600), os.Symlink(dir, filepath.Join(dir, "link"))); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		filepath.Join(dir, strings.Repeat("x", maxSocketPath)): "set a shorter path in <kz:admin.socket>",
		filepath.Join(shared, "s"):                             "other users can write to",
		filepath.Join(dir, "link", "s"):                        "is a symbolic link",
		precious:                                               "not a socket",
	} {
		if _, err := d.ServeSocket(t.Context(), path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", path, err)
		}
	}
	if text, err := os.ReadFile(precious); string(text) != "x" {
		t.Errorf("a file was lost: %v", err)
	}
	if os.Getuid() != 0 {
		t.Skip("only root can make a folder of another user")
	}
	if err := os.Chown(shared, 12345, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := d.ServeSocket(t.Context(), filepath.Join(shared, "s")); err == nil || !strings.Contains(err.Error(), "belongs to another user") {
		t.Errorf("a folder of another user: %v", err)
	}
}
