//go:build unix

package fileutil

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func read(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// What a user names stays what it is, and gets the text.
func TestWrite(t *testing.T) {
	t.Chdir(t.TempDir())
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.Mkdir("elsewhere", 0o755))
	must(os.WriteFile("elsewhere/old", []byte("old"), 0o640))
	must(os.Symlink("elsewhere/old", "link"))
	must(os.Symlink("elsewhere/new", "dangling"))
	must(syscall.Mkfifo("pipe", 0o600))

	heard := make(chan string)
	go func() { heard <- read(t, "pipe") }()
	for _, name := range []string{"link", "dangling", "pipe", "fresh", "/dev/null"} {
		must(WriteOutput(name, []byte("text"), 0o600, true))
	}
	if got := <-heard; got != "text" {
		t.Errorf("the pipe has brought %q", got)
	}
	for _, name := range []string{"elsewhere/old", "elsewhere/new", "fresh"} {
		if got := read(t, name); got != "text" {
			t.Errorf("%s has %q", name, got)
		}
	}
	for name, want := range map[string]fs.FileMode{"link": fs.ModeSymlink, "dangling": fs.ModeSymlink, "pipe": fs.ModeNamedPipe, "/dev/null": fs.ModeDevice | fs.ModeCharDevice} {
		if info, err := os.Lstat(name); err != nil || info.Mode().Type() != want {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
	if info, err := os.Stat("elsewhere/old"); err != nil || info.Mode() != 0o640 {
		t.Errorf("%v, %v", info, err)
	}
	if left, _ := filepath.Glob(".*"); len(left) > 0 {
		t.Errorf("left behind: %q", left)
	}
}

// Without leave, a file that is there keeps its text.
func TestWriteNothingOver(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := WriteOutput("key", []byte("first"), 0o600, false); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("key", "link"); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"key", "link"} {
		if err := WriteOutput(name, []byte("second"), 0o600, false); !errors.Is(err, fs.ErrExist) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := WriteOutput("/dev/null", nil, 0o600, false); err != nil {
		t.Error(err)
	}
	if err := WriteOutput(".", nil, 0o600, true); err == nil {
		t.Error("a folder was written to")
	}
	if got := read(t, "key"); got != "first" {
		t.Errorf("the file has %q", got)
	}
}
