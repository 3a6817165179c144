package check

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
)

// This file decides which files no client may download: the gateway's private keys, its passwords, and its
// configuration. Directory services refuse them, and 'kzfast check' warns of them.
// Certificates and the bodies of responses are public.

// A SecretFiles has the secret files of one configuration. Its methods read the disk, and are safe for any goroutine.
type SecretFiles struct {
	named       map[string]conf.SecretFile // by path
	acmeFolders []string
}

// SecretFilesOf returns the list of cfg. It reads nothing.
func SecretFilesOf(cfg *conf.Config) *SecretFiles {
	l := &SecretFiles{named: make(map[string]conf.SecretFile)}
	for _, f := range cfg.SecretFiles() {
		if known, ok := l.named[f.Path]; !ok || known.IsCertificate {
			l.named[f.Path] = f
		}
	}
	if cfg.ACME != nil { // The storage itself may be a folder with other files, such as that of the configuration.
		l.acmeFolders = []string{filepath.Join(cfg.ACME.Storage, "certificates"), filepath.Join(cfg.ACME.Storage, "acme")}
	}
	return l
}

// Candidates returns the sorted paths of the files that may be secret now. Some may not exist.
func (l *SecretFiles) Candidates() []string {
	var paths []string
	for path := range l.named {
		paths = append(paths, path)
	}
	for _, folder := range l.acmeFolders {
		// What cannot be listed has no keys that the gateway has stored.
		_ = fs.WalkDir(os.DirFS(folder), ".", func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				paths = append(paths, filepath.Join(folder, name))
			}
			return nil
		})
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// IsSecret reports whether a candidate is secret. The answer holds until the file changes. If that depends on content that
// cannot be read, it returns true and the error.
func (l *SecretFiles) IsSecret(path string) (bool, error) {
	f, isNamed := l.named[path]
	if isNamed && !f.IsCertificate {
		return true, nil
	}
	hasKey, err := certs.MayHaveKey(path, f.Password)
	return hasKey || err != nil, err
}

// AnyBelow reports whether dir has a secret, or will have one when a certificate is obtained.
func (l *SecretFiles) AnyBelow(dir string) bool { return len(l.below(dir)) > 0 }

// below returns the secret files and ACME folders that are in dir.
func (l *SecretFiles) below(dir string) (paths []string) {
	for _, folder := range l.acmeFolders {
		if isBelow(dir, folder) {
			return append(l.namedBelow(dir), folder)
		}
		if isBelow(folder, dir) {
			return append(l.namedBelow(dir), dir)
		}
	}
	return l.namedBelow(dir)
}

func (l *SecretFiles) namedBelow(dir string) (paths []string) {
	for path := range l.named {
		if !isBelow(dir, path) {
			continue
		}
		if isSecret, err := l.IsSecret(path); isSecret && err == nil {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}

// isBelow reports whether path is in dir, or leads there by symbolic links.
func isBelow(dir, path string) bool { return len(namesIn(dir, path)) > 0 }

// isVisible reports whether path is below dir, and has a name there that is not hidden as a dotfile.
func isVisible(dir, path string) bool {
	return slices.ContainsFunc(namesIn(dir, path), func(name string) bool { return name == "." || !isDotfile(name) })
}

func isDotfile(name string) bool {
	return strings.Contains("/"+strings.TrimPrefix(name+"/", ".well-known/"), "/.")
}

// namesIn returns the slash-separated names below dir of path itself, and of the file that it leads to. The two differ in
// a Kubernetes volume, whose files are links into a hidden folder.
func namesIn(dir, path string) (names []string) {
	dir = resolved(dir)
	for _, place := range []string{filepath.Join(resolved(filepath.Dir(path)), filepath.Base(path)), resolved(path)} {
		if name, err := filepath.Rel(dir, place); err == nil && filepath.IsLocal(name) {
			names = append(names, filepath.ToSlash(name))
		}
	}
	return names
}

// resolved returns the absolute path without symbolic links, as far as it exists.
func resolved(path string) string {
	if full, err := filepath.Abs(path); err == nil {
		path = full
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolved(parent), filepath.Base(path))
	}
	return path
}
