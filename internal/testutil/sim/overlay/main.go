// Overlay writes OUT/overlay.json, with which Go builds a standard library whose system calls, scheduling and randomness
// package kernel controls. It changes no file of the Go installation, and replaces none of the product.
//
//	go run ./internal/testutil/sim/overlay bin/sim
package main

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// added has a file for each package that gains one. Its name is the import path, with "+" for each slash.
//
//go:embed added/*.txt
var added embed.FS

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: overlay OUT")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "overlay:", err)
		os.Exit(1)
	}
}

func write(out string) error {
	out, err := filepath.Abs(out)
	if err != nil {
		return err
	}
	root, err := goRoot(out)
	if err != nil {
		return err
	}
	files, err := changedFiles(os.DirFS(filepath.Join(root, "src")))
	if err != nil {
		return err
	}
	replace := make(map[string]string)
	for name, text := range files {
		changed := filepath.Join(out, "src", name+".txt")
		replace[filepath.Join(root, "src", name)] = changed
		if err := writeFile(changed, []byte(text)); err != nil {
			return err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(out, "overlay.json"), text)
}

// goRoot links OUT/goroot to the Go installation, and returns the link. Go refuses an overlay for files in the module cache,
// which is where it keeps a toolchain that it has downloaded.
func goRoot(out string) (string, error) {
	printed, err := exec.CommandContext(context.Background(), "go", "env", "GOROOT").Output()
	if err != nil {
		return "", fmt.Errorf("go env GOROOT: %w", err)
	}
	root, link := strings.TrimSpace(string(printed)), filepath.Join(out, "goroot")
	if target, _ := os.Readlink(link); target == root || root == link {
		return link, nil
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return "", err
	}
	_ = os.Remove(link) // Symlink reports what matters
	return link, os.Symlink(root, link)
}

// changedFiles returns the patched and the added files, by their paths below src.
func changedFiles(src fs.FS) (map[string]string, error) {
	files := make(map[string]string)
	for _, p := range patches {
		text, ok := files[p.file]
		if !ok {
			original, err := fs.ReadFile(src, p.file)
			if err != nil {
				return nil, err
			}
			text = string(original)
		}
		if !strings.Contains(text, p.old) {
			return nil, fmt.Errorf("%s of this Go release does not contain %q; use the toolchain in go.mod, or adapt patches.go", p.file, p.old)
		}
		files[p.file] = strings.ReplaceAll(text, p.old, strings.ReplaceAll(p.new, "$0", p.old))
	}
	entries, err := added.ReadDir("added")
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		text, err := added.ReadFile("added/" + e.Name())
		if err != nil {
			return nil, err
		}
		files[strings.ReplaceAll(strings.TrimSuffix(e.Name(), ".txt"), "+", "/")+"/simulation.go"] = string(text)
	}
	return files, nil
}

// writeFile leaves a file alone that is up to date, because another build may be reading it.
func writeFile(name string, text []byte) error {
	if present, err := os.ReadFile(name); err == nil && bytes.Equal(present, text) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, text, 0o644)
}
