package certs

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// Any file gives an answer, and memory in proportion to its size.
func FuzzRead(f *testing.F) {
	files, _ := filepath.Glob("testdata/*.*")
	for _, name := range files {
		data, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data, "changeit")
		f.Add(data, "")
	}
	f.Fuzz(func(t *testing.T, data []byte, password string) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		c, err := read(data, nil, password)
		runtime.ReadMemStats(&after)
		if used, most := after.TotalAlloc-before.TotalAlloc, uint64(32<<20+1000*len(data)); used > most {
			t.Errorf("%d bytes of memory for a file of %d", used, len(data))
		}
		if err != nil {
			return
		}
		for _, p := range c.pairs {
			if p.leaf == nil || p.key == nil {
				t.Error("incomplete certificate")
			}
		}
	})
}
