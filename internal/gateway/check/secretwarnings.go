package check

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/kzfast/kzfast/conf"
)

// maxLinkSearchEntries bounds the directory entries that [SecretLinkWarnings] examines, in all directories together.
const maxLinkSearchEntries = 20_000

// A root is a directory whose files clients can request.
type root struct {
	dir       string
	subject   string // for messages
	pos       conf.Pos
	hidesDots bool
}

func rootsOf(cfg *conf.Config) (roots []root) {
	for s := range cfg.Started {
		if d := s.Directory; d != nil {
			roots = append(roots, root{d.Directory, fmt.Sprintf("service %q: <directory>", s.Name), s.Pos, !d.ServeDotfiles})
		}
	}
	return roots
}

// exposes reports whether a request could name path.
func (r root) exposes(path string) bool {
	return isVisible(r.dir, path) || !r.hidesDots && isBelow(r.dir, path)
}

func (r root) warn(path, what string) conf.Diagnostic {
	return conf.Diagnostic{Pos: r.pos, Rule: "S-10", Severity: conf.Warning, Text: fmt.Sprintf(
		"%s %s contains %s (%s); requests for it get 404, but a copy would be served, so move it out of the directory, or serve a single file with <kz:body.file>",
		r.subject, r.dir, path, what)}
}

func (l *SecretFiles) describe(path string) string {
	if f, ok := l.named[path]; ok {
		return f.What
	}
	return "private keys of <kz:acme>"
}

// SecretWarnings reports the secrets whose paths lead into a directory that cfg serves.
func SecretWarnings(cfg *conf.Config) (found conf.Diagnostics) {
	l := SecretFilesOf(cfg)
	for _, r := range rootsOf(cfg) {
		for _, path := range l.below(r.dir) {
			if r.exposes(path) {
				found = append(found, r.warn(path, l.describe(path)))
			}
		}
	}
	return found
}

// SecretLinkWarnings reports the secrets that [SecretWarnings] does not, and that clients could name all the same: by a link in a served
// directory, or as the body of a response. It searches the directories.
func SecretLinkWarnings(cfg *conf.Config) (found conf.Diagnostics) {
	l, roots := SecretFilesOf(cfg), rootsOf(cfg)
	secrets := l.existing()
	for _, r := range roots {
		outside := slices.DeleteFunc(slices.Clone(secrets), func(s secret) bool { return r.exposes(s.path) })
		left := maxLinkSearchEntries / len(roots)
		// What cannot be listed is skipped: the service refuses the secrets there too.
		_ = fs.WalkDir(os.DirFS(r.dir), ".", func(name string, e fs.DirEntry, err error) error {
			if left--; left < 0 || err != nil && e == nil {
				return fs.SkipAll
			}
			path, isHidden := filepath.Join(r.dir, name), r.hidesDots && name != "." && isDotfile(name)
			if isHidden && e.IsDir() {
				return fs.SkipDir
			}
			if s, ok := find(outside, path); ok && !isHidden {
				found = append(found, r.warn(path, "a link to "+s+", "+l.describe(s)))
			}
			return nil
		})
	}
	for _, body := range cfg.BodyFiles() {
		if s, ok := find(secrets, body.Path); ok {
			found = append(found, conf.Diagnostic{Pos: body.Pos, Rule: "S-10", Severity: conf.Warning, Text: fmt.Sprintf(
				"clients get %s (%s) as the body of this response; name a file without secrets", s, l.describe(s))})
		}
	}
	return found
}

// A secret is a secret file that exists.
type secret struct {
	path string
	info fs.FileInfo
}

func (l *SecretFiles) existing() (secrets []secret) {
	for _, path := range l.Candidates() {
		info, err := os.Stat(path)
		if err != nil {
			continue
		}
		if isSecret, err := l.IsSecret(path); isSecret && err == nil {
			secrets = append(secrets, secret{path, info})
		}
	}
	return secrets
}

// find returns the path of the secret that is the same file as path.
func find(secrets []secret, path string) (string, bool) {
	info, err := os.Stat(path)
	if err != nil {
		return "", false
	}
	for _, s := range secrets {
		if os.SameFile(s.info, info) {
			return s.path, true
		}
	}
	return "", false
}
