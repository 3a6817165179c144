// Overlay writes OUT/overlay.json, with which Go builds a standard library whose system calls, scheduling and randomness
// package kernel controls. It changes no file of the Go installation. Run it in the root of the repository.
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

// added has a file for each package that gains one. Its name is the package's path, with "+" for each slash.
//
//go:embed added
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
	replace := make(map[string]string)
	for root, changes := range map[string]func(fs.FS) (map[string]string, error){filepath.Join(root, "src"): standardFiles, ".": productFiles} {
		files, err := changes(os.DirFS(root))
		if err != nil {
			return err
		}
		for name, text := range files {
			changed := filepath.Join(out, "src", name+".txt")
			replace[filepath.Join(root, name)] = changed
			if err := writeFile(changed, []byte(text)); err != nil {
				return err
			}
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

// standardFiles returns the patched and the added files of the standard library, by their paths.
func standardFiles(src fs.FS) (map[string]string, error) {
	files := make(map[string]string)
	for _, p := range patches {
		text, err := currentText(src, files, p.file)
		if err != nil {
			return nil, err
		}
		if !strings.Contains(text, p.old) {
			return nil, fmt.Errorf("%s of this Go release does not contain %q; use the toolchain in go.mod, or adapt patches.go", p.file, p.old)
		}
		files[p.file] = p.apply(text)
	}
	return files, addFiles(files, "added/std")
}

// currentText returns a file with the changes so far.
func currentText(root fs.FS, changed map[string]string, name string) (string, error) {
	if text, ok := changed[name]; ok {
		return text, nil
	}
	text, err := fs.ReadFile(root, name)
	return string(text), err
}

func addFiles(files map[string]string, dir string) error {
	entries, err := added.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		text, err := added.ReadFile(dir + "/" + e.Name())
		if err != nil {
			return err
		}
		files[strings.ReplaceAll(strings.TrimSuffix(e.Name(), ".txt"), "+", "/")+"/simulation.go"] = string(text)
	}
	return nil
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
