package main

import (
	"fmt"
	"io/fs"
	"strings"
)

// locals give each simulated process its own copy of the product's package variables that hold state of the process. They
// apply to all files below a folder. The functions that they call are in the folder added.
var locals = []patch{
	{"cluster", "resolver.Default", "resolver.OfProcess()"},
	{"conf", "resolver.Default", "resolver.OfProcess()"},
	{"internal", "resolver.Default", "resolver.OfProcess()"},
	{"internal/service/download", "devNull = sync.OnceValue(", "devNull = oncePerProcess(sync.OnceValue, "},
	{"internal/session", "ids.", "idsOfProcess()."},
	{"internal/util/runclock", "latest.", "latestOfProcess()."},
}

// productFiles returns the files of the product that locals change, by their paths.
func productFiles(root fs.FS) (map[string]string, error) {
	files := make(map[string]string)
	for _, p := range locals {
		found := false
		err := fs.WalkDir(root, p.file, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/sim/overlay/") {
				return err
			}
			text, err := currentText(root, files, name)
			if strings.Contains(text, p.old) {
				files[name], found = p.apply(text), true
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		if !found {
			return nil, fmt.Errorf("no file below %s contains %q; adapt locals.go", p.file, p.old)
		}
	}
	return files, addFiles(files, "added/product")
}
