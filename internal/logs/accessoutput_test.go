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

func newTestLog(t *testing.T) (*Log, *missing.Resources) {
	t.Helper()
	l, err := New(io.Discard, "text", slog.LevelInfo)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		l.CloseAccessExcept("", false)
		l.Close()
	})
	return l, l.Missing()
}

func TestResumedAccessLogKeepsLinesUntilItOpens(t *testing.T) {
	l, resources := newTestLog(t)
	path := filepath.Join(t.TempDir(), "logs", "access.log")
	l.ResumeAccess(path, false, nil).Begin(time.Now(), "early").End()
	testkit.Eventually(t, "the alarm", func() bool { return len(resources.List()) == 1 })
	if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the line", func() bool { return strings.Contains(read(path), "msg=early") })
	if len(l.AccessPipes()) > 0 {
		t.Error("a regular file is treated as a pipe")
	}
}

func TestResumedAccessLogWritesToItsInheritedPipe(t *testing.T) {
	l, _ := newTestLog(t)
	reader, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = reader.Close() }()
	path := filepath.Join(t.TempDir(), "gone", "pipe")
	l.ResumeAccess(path, false, pipe).Begin(time.Now(), "request").End()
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
	l, _ := newTestLog(t)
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
	if err := reader.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Access(path, false); err != nil {
		t.Error(err)
	}
}

// logrotate creates the next file itself, and complains if one is there.
func TestMovedFileStaysInUseUntilItIsReopened(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "access.log")
	o := openOutput(t, path)
	must(t, os.Rename(path, path+".1"), writeLine(o, "moved"))
	if read(path+".1") != "moved\n" || len(namesIn(dir)) != 1 {
		t.Errorf("got %q, and the files %q", read(path+".1"), namesIn(dir))
	}
}

func TestFailedReopenKeepsTheOldFileAndRetries(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access.log")
	o := openOutput(t, path)
	must(t, os.Rename(path, path+".1"), os.Mkdir(path, 0o700))
	if err := <-o.reopenInBackground(); !errors.Is(err, syscall.EISDIR) {
		t.Errorf("got %v, want %v", err, syscall.EISDIR)
	}
	testkit.Eventually(t, "the alarm", func() bool { return len(o.resources.List()) == 1 })
	must(t, writeLine(o, "old"), os.Remove(path))
	testkit.Eventually(t, "the alarm's end", func() bool { return len(o.resources.List()) == 0 })
	if must(t, writeLine(o, "new")); read(path+".1") != "old\n" || read(path) != "new\n" {
		t.Errorf("the old file has %q, and the new one %q", read(path+".1"), read(path))
	}
}

func TestDeletedFolderIsCreatedAgain(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "access.log")
	o := openOutput(t, path)
	if must(t, os.RemoveAll(dir), writeLine(o, "line")); read(path) != "line\n" {
		t.Errorf("got %q", read(path))
	}
}

func TestCutLineIsCompletedOrRepeated(t *testing.T) {
	const batch, cut = "one\ntwo\nthree\n", len("one\ntw")
	for want, meanwhile := range map[string]func(path string) error{
		batch:          func(string) error { return nil },
		"two\nthree\n": func(path string) error { return os.Truncate(path, 0) },
	} {
		path := filepath.Join(t.TempDir(), "access.log")
		must(t, os.WriteFile(path, []byte(batch[:cut]), 0o600))
		o := openOutput(t, path)
		o.afterFailedWrite = testkit.Must(os.Stat(path))
		must(t, meanwhile(path))
		if n, err := o.writeNext([]byte(batch), cut); n != len(batch) || err != nil || read(path) != want {
			t.Errorf("got %q, %d, %v, want %q", read(path), n, err, want)
		}
	}
}

// The reader comes late, leaves, and replaces the pipe before it returns.
func TestLinesWaitForTheReaderOfAPipe(t *testing.T) {
	l, resources := newTestLog(t)
	path := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(path, 0o600))
	access, err := l.Access(path, false)
	must(t, err)
	isMissing := func(cause error) func() bool {
		return func() bool { list := resources.List(); return len(list) > 0 && errors.Is(list[0].Err, cause) }
	}
	for _, msg := range []string{"first", "second"} {
		access.Begin(time.Now(), msg).End()
		testkit.Eventually(t, "the alarm", isMissing(syscall.ENXIO))
		must(t, os.Remove(path))
		testkit.Eventually(t, "an attempt without the pipe", isMissing(fs.ErrNotExist))
		must(t, syscall.Mkfifo(path, 0o600))
		reader := testkit.Must(os.OpenFile(path, os.O_RDWR, 0))
		if line, err := bufio.NewReader(reader).ReadString('\n'); !strings.Contains(line, "msg="+msg) {
			t.Fatalf("got %q, %v", line, err)
		}
		testkit.Eventually(t, "the alarm's end", func() bool { return len(resources.List()) == 0 })
		must(t, reader.Close())
	}
}

func TestAtomicPrefixEndsWithALine(t *testing.T) {
	half, long := strings.Repeat("x", pipeBuf/2-1)+"\n", strings.Repeat("x", pipeBuf)+"\n"
	for text, want := range map[string]string{half: half, half + half + "\n": half + half, half + long: half, long + half: long, "x": "x"} {
		if got := atomicPrefix([]byte(text)); string(got) != want {
			t.Errorf("of %d bytes: got %d, want %d", len(text), len(got), len(want))
		}
	}
}

func TestTruncatedStandardOutputHasNoHole(t *testing.T) {
	path := filepath.Join(t.TempDir(), "gateway.log")
	out := testkit.Must(os.Create(path))
	defer closeOwn(out)
	testkit.Must(out.WriteString("before\n"))
	l := testkit.Must(New(out, "text", slog.LevelInfo))
	defer l.Close()
	must(t, os.Truncate(path, 0))
	testkit.Must(l.Access(stdout, false)).Begin(time.Now(), "after").End()
	testkit.Eventually(t, "the line", func() bool { return strings.Contains(read(path), "msg=after") })
	if !strings.HasPrefix(read(path), "ts=") {
		t.Errorf("got %q", read(path))
	}
}

func TestCutLineOfAnEarlierProcessIsEnded(t *testing.T) {
	for before, want := range map[string]string{"": "one\ntwo\n", "whole\n": "whole\none\ntwo\n", "cu": "cu\none\ntwo\n"} {
		path := filepath.Join(t.TempDir(), "access.log")
		must(t, os.WriteFile(path, []byte(before), 0o600))
		o := openOutput(t, path)
		if must(t, writeLine(o, "one"), writeLine(o, "two")); read(path) != want {
			t.Errorf("got %q, want %q", read(path), want)
		}
	}
}

func TestStopReportsWaitingLines(t *testing.T) {
	var out strings.Builder
	l := testkit.Must(New(&out, "text", slog.LevelInfo))
	access := l.ResumeAccess(filepath.Join(t.TempDir(), "gone", "access.log"), false, nil)
	for range 3 {
		access.Begin(time.Now(), "request").End()
	}
	l.Close()
	if <-l.queue.ended; !strings.Contains(out.String(), "3 log lines dropped") {
		t.Errorf("got %q", out.String())
	}
}
