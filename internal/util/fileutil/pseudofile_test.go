package fileutil

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestReadReturnsWhatFits(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cpu.max")
	if _, err := ReadPseudo(path, make([]byte, 8)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file gives %v, want %v", err, fs.ErrNotExist)
	}
	if err := os.WriteFile(path, []byte("max 100000\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for size, want := range map[int]string{3: "max", 64: "max 100000\n"} {
		if got, err := ReadPseudo(path, make([]byte, size)); string(got) != want || err != nil {
			t.Errorf("a buffer of %d bytes gets %q, %v; want %q", size, got, err, want)
		}
	}
}
