package check

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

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

// SecretFilesOf returns the secret files that cfg names. It does not access the disk.
func SecretFilesOf(cfg *conf.Config) *SecretFiles {
	l := &SecretFiles{named: make(map[string]conf.SecretFile)}
	for _, f := range cfg.SecretFiles() {
		if known, ok := l.named[f.Path]; !ok || known.IsCertificate {
			l.named[f.Path] = f
		}
	}
	if cfg.ACME != nil { // Take only these subfolders, since the storage folder may also hold other files.
		l.acmeFolders = []string{filepath.Join(cfg.ACME.Storage, "certificates"), filepath.Join(cfg.ACME.Storage, "acme")}
	}
	return l
}

// Candidates returns the sorted paths of the files that may be secret now. Some may not exist.
func (l *SecretFiles) Candidates() []string {
	paths := slices.Collect(maps.Keys(l.named))
	for _, folder := range l.acmeFolders {
		// Ignore errors: a folder that cannot be listed holds none of the gateway's keys.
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

// IsSecret reports whether path, one of the [SecretFiles.Candidates], holds a secret. The result is valid until the
// file changes. If the result depends on the file's content and that cannot be read, it returns true and the error.
func (l *SecretFiles) IsSecret(path string) (bool, error) {
	f, isNamed := l.named[path]
	if isNamed && !f.IsCertificate {
		return true, nil
	}
	hasKey, err := certs.MayHaveKey(path, f.Password)
	return hasKey || err != nil, err
}

// Folders returns the real paths of the folders below which the gateway stores new keys. Some may not exist.
func (l *SecretFiles) Folders() (paths []string) {
	for _, folder := range l.acmeFolders {
		paths = append(paths, resolved(folder))
	}
	return paths
}

// resolved returns the absolute form of path, with the symbolic links resolved in the part of it that exists.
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
