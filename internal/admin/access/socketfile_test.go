//go:build unix

package access

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/snapshot/inherit"
)

func mustListen(t *testing.T, path string, all *inherit.Listeners) *socketFile {
	t.Helper()
	s, err := listenSocket(path, all)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func mustRemove(t *testing.T, path string) {
	t.Helper()
	if err := os.RemoveAll(path); err != nil {
		t.Fatal(err)
	}
}

func TestRemovedSocketIsRestored(t *testing.T) {
	for removed, wantReopened := range map[string]bool{"nothing": false, "run/s.lock": false, "run/s": true, "run": true} {
		dir := shortFolder(t)
		path := filepath.Join(dir, "run", "s")
		s := mustListen(t, path, new(inherit.Listeners))
		mustRemove(t, filepath.Join(dir, removed))
		if reopened, err := s.restore(); reopened != wantReopened || err != nil || !isListening(path) || !s.lock.isHeld() {
			t.Errorf("%s removed: reopened %v, want %v; %v", removed, reopened, wantReopened, err)
		}
	}
}

func TestInheritedSocketWithoutAFileIsRestored(t *testing.T) {
	path, old, next := filepath.Join(shortFolder(t), "s"), new(inherit.Listeners), new(inherit.Listeners)
	first := mustListen(t, path, old)
	next.Resume(old.Keep())
	defer next.Disown()
	first.Close()
	if reopened, err := mustListen(t, path, next).restore(); !reopened || err != nil || !isListening(path) {
		t.Errorf("reopened %v: %v", reopened, err)
	}
}

func TestLiveSocketIsNeverTaken(t *testing.T) {
	path := filepath.Join(shortFolder(t), "s")
	first := mustListen(t, path, new(inherit.Listeners))
	mustRemove(t, path+".lock")
	if _, err := listenSocket(path, new(inherit.Listeners)); !errors.Is(err, ErrBusy) {
		t.Fatalf("a socket without its lock: %v", err)
	}
	mustRemove(t, path)
	second := mustListen(t, path, new(inherit.Listeners))
	if _, err := first.restore(); !errors.Is(err, ErrBusy) {
		t.Errorf("a socket that another gateway has opened: %v", err)
	}
	first.Close()
	if !isAt(path, second.file) || !second.lock.isHeld() {
		t.Error("the first gateway has removed the files of the second")
	}
}

func TestSocketIsNotRestoredInAnUnsafeFolder(t *testing.T) {
	dir := shortFolder(t)
	path := filepath.Join(dir, "s")
	s := mustListen(t, path, new(inherit.Listeners))
	if err := errors.Join(os.Remove(path), os.Chmod(dir, 0o777)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.restore(); err == nil || !strings.Contains(err.Error(), "other users can write to") || isListening(path) {
		t.Errorf("got %v", err)
	}
}
