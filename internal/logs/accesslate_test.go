package logs

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/missing"
)

func newResumedLog(t *testing.T) (*Log, *missing.Resources) {
	t.Helper()
	l, err := New(io.Discard, "text", slog.LevelInfo)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		l.CloseAccessExcept("", false)
		l.Close()
	})
	return l, missing.New(l.Logger())
}

func TestResumedAccessLogKeepsLinesUntilItOpens(t *testing.T) {
	l, resources := newResumedLog(t)
	path := filepath.Join(t.TempDir(), "logs", "access.log")
	l.ResumeAccess(path, false, nil, resources).Begin(time.Now(), "early").End()
	testkit.Eventually(t, "the alarm", func() bool { return len(resources.List()) == 1 })
	if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the line", func() bool { return strings.Contains(read(path), "msg=early") })
	if !l.files[0].isRotated() || len(l.AccessPipes()) > 0 {
		t.Error("a regular file is treated as a pipe")
	}
}

func TestResumedAccessLogWritesToItsInheritedPipe(t *testing.T) {
	l, resources := newResumedLog(t)
	reader, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = reader.Close() }()
	path := filepath.Join(t.TempDir(), "gone", "pipe")
	l.ResumeAccess(path, false, pipe, resources).Begin(time.Now(), "request").End()
	if line, err := bufio.NewReader(reader).ReadString('\n'); !strings.Contains(line, "msg=request") {
		t.Errorf("got %q, %v", line, err)
	}
	if l.AccessPipes()[path] != pipe {
		t.Error("the next process would not inherit the pipe")
	}
}

func TestCheckAccessHasNoSideEffect(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	if err := errors.Join(syscall.Mkfifo(at("pipe"), 0o600), os.Symlink(at("later.log"), at("link"))); err != nil {
		t.Fatal(err)
	}
	for target, want := range map[string]error{
		"": nil, "stdout": nil, os.DevNull: nil, at("new.log"): nil, at("pipe"): nil, at("link"): nil,
		at("gone/access.log"): fs.ErrNotExist, dir: syscall.EISDIR, at("pipe/access.log"): syscall.ENOTDIR,
	} {
		if err := CheckAccess(target); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", target, err, want)
		}
	}
	if files, _ := os.ReadDir(dir); len(files) != 2 {
		t.Errorf("the folder has %v", files)
	}
}

func TestReloadDoesNotWaitForTheReaderOfItsPipe(t *testing.T) {
	l, _ := newResumedLog(t)
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	reader, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Access(path, false); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(l.CheckReader(path), reader.Close()); err != nil {
		t.Errorf("with a reader: %v", err)
	}
	testkit.Eventually(t, "the reader's end", func() bool { return errors.Is(l.CheckReader(path), syscall.ENXIO) })
	if _, err := l.Access(path, false); err != nil {
		t.Error(err)
	}
}
