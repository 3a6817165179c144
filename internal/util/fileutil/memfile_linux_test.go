package fileutil

import (
	"bytes"
	"os"
	"testing"
)

func TestFileIsMappedUntilItIsClosed(t *testing.T) {
	f, err := NewMemFile([]byte("content"))
	if err != nil {
		t.Fatal(err)
	}
	if got := MemFileContent(int(f)); string(got) != "content" {
		t.Errorf("the mapping has %q", got)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if MemFileContent(int(f)) != nil {
		t.Error("the next file with this descriptor would have the old content")
	}
	if maps, _ := os.ReadFile("/proc/self/maps"); bytes.Contains(maps, []byte("kzfast-cache")) {
		t.Error("the file is still mapped")
	}
}
