package check

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/kzfast/kzfast/conf"
)

// A root is a directory whose files clients can request. The services that serve the same files share one.
type root struct {
	*conf.DirectoryProperties
	real     string          // the directory without symbolic links
	services []*conf.Service // at least one
}

func rootsOf(cfg *conf.Config) (roots []*root) {
	type files struct {
		real     string
		dotfiles bool
	}
	known := make(map[files]*root)
	for s := range cfg.Started {
		d := s.Directory
		if d == nil {
			continue
		}
		key := files{resolved(d.Directory), d.ServeDotfiles}
		if known[key] == nil {
			known[key] = &root{DirectoryProperties: d, real: key.real}
			roots = append(roots, known[key])
		}
		known[key].services = append(known[key].services, s)
	}
	return roots
}

// exposes reports whether the file at path lies in the served directory r, and is not hidden as a dotfile.
func (r *root) exposes(path string) bool {
	return slices.ContainsFunc(placesOf(path), func(place string) bool {
		name, ok := nameIn(r.real, place)
		return ok && !hides(r.DirectoryProperties, name)
	})
}

// placesOf returns two resolved forms of path: one that keeps a final symbolic link, and one that follows it. The two
// differ in a Kubernetes volume, whose files are links into a hidden folder.
func placesOf(path string) []string {
	return []string{filepath.Join(resolved(filepath.Dir(path)), filepath.Base(path)), resolved(path)}
}

// nameIn returns the name of place in dir, with a leading slash, and whether place lies inside dir. Neither argument
// may contain unresolved symbolic links.
func nameIn(dir, place string) (string, bool) {
	name, err := filepath.Rel(dir, place)
	return filepath.ToSlash(filepath.Join("/", name)), err == nil && filepath.IsLocal(name)
}

// An exposure is a secret in a served directory.
type exposure struct {
	path string
	kind string // such as "a private key"
	link string // the secret's own path, if path is a link to it
}

// warnings returns one warning for each kind of secret, which names the first and counts the others.
func (r *root) warnings(exposures []exposure) (found conf.Diagnostics) {
	counts := make(map[string]int)
	for _, e := range exposures {
		counts[e.kind]++
	}
	first := r.services[0]
	for _, e := range exposures {
		n, isFirst := counts[e.kind]
		if !isFirst {
			continue
		}
		delete(counts, e.kind)
		what := e.kind
		if e.link != "" {
			what = "a link to " + e.link + ", " + what
		}
		found = append(found, conf.Diagnostic{Pos: first.Pos, Rule: "S-10", Severity: conf.Warning, Text: fmt.Sprintf(
			"service %q%s: <directory> %s contains %s (%s)%s; requests for it get 404, but a copy would be served, so move it out of the directory, or serve a single file with <kz:body.file>",
			first.Name, andMore(len(r.services)-1, "service"), r.Directory, e.path, what, andMore(n-1, "such file"))})
	}
	return found
}

// andMore returns a phrase such as " and 2 more services", or "" if n is 0.
func andMore(n int, noun string) string {
	switch n {
	case 0:
		return ""
	case 1:
		return " and 1 more " + noun
	}
	return fmt.Sprintf(" and %d more %ss", n, noun)
}

func (l *SecretFiles) describe(path string) string {
	if f, ok := l.named[path]; ok {
		return f.What
	}
	return "private keys of <kz:acme>"
}

// SecretWarnings reports the secrets whose paths lead into a directory that cfg serves.
func SecretWarnings(cfg *conf.Config) (found conf.Diagnostics) {
	l, roots := SecretFilesOf(cfg), rootsOf(cfg)
	if len(roots) == 0 {
		return nil
	}
	named, folders := l.namedByFolder(), l.Folders()
	for _, r := range roots {
		var exposures []exposure
		for _, path := range named[r.real] {
			if isSecret, err := l.IsSecret(path); isSecret && err == nil && r.exposes(path) {
				exposures = append(exposures, exposure{path: path, kind: l.describe(path)})
			}
		}
		for i, folder := range folders {
			path := l.acmeFolders[i]
			if _, isInside := nameIn(folder, r.real); isInside {
				path = r.Directory
			}
			if r.exposes(path) {
				exposures = append(exposures, exposure{path: path, kind: l.describe(path)})
				break
			}
		}
		found = append(found, r.warnings(exposures)...)
	}
	return found
}

// namedByFolder returns the sorted paths of the named files, by the real path of each folder above them.
func (l *SecretFiles) namedByFolder() map[string][]string {
	below := make(map[string][]string)
	for _, path := range slices.Sorted(maps.Keys(l.named)) {
		for _, place := range placesOf(path) {
			for folder := filepath.Dir(place); folder != place; place, folder = folder, filepath.Dir(folder) {
				if known := below[folder]; len(known) == 0 || known[len(known)-1] != path {
					below[folder] = append(known, path)
				}
			}
		}
	}
	return below
}

// SecretLinkWarnings reports the secrets that [SecretWarnings] misses: those that a link in a served directory leads
// to, and those that are configured as the body of a response. It searches the served directories.
func SecretLinkWarnings(cfg *conf.Config) (found conf.Diagnostics) {
	l, roots := SecretFilesOf(cfg), rootsOf(cfg)
	secrets := l.existing()
	for _, r := range roots {
		var exposures []exposure
		for name := range walkFiles(r.DirectoryProperties, "", maxEntries/len(roots)) {
			path := filepath.Join(r.Directory, name)
			paths := secrets.at(path)
			if i := slices.IndexFunc(paths, func(s string) bool { return !r.exposes(s) }); i >= 0 {
				exposures = append(exposures, exposure{path: path, kind: l.describe(paths[i]), link: paths[i]})
			}
		}
		found = append(found, r.warnings(exposures)...)
	}
	for _, body := range cfg.BodyFiles() {
		if paths := secrets.at(body.Path); len(paths) > 0 {
			s := paths[0]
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

// A stamp is a file's size and modification time, which all links to the file share. Unlike an inode number, it is
// available on Windows too.
type stamp struct{ size, modified int64 }

func stampOf(info fs.FileInfo) stamp { return stamp{info.Size(), info.ModTime().UnixNano()} }

// A secretSet indexes secret files by size and modification time, so that a file need not be compared with all of them.
type secretSet map[stamp][]secret

func (l *SecretFiles) existing() secretSet {
	secrets := make(secretSet)
	for _, path := range l.Candidates() {
		info, err := os.Stat(path)
		if err != nil {
			continue
		}
		if isSecret, err := l.IsSecret(path); isSecret && err == nil {
			secrets[stampOf(info)] = append(secrets[stampOf(info)], secret{path, info})
		}
	}
	return secrets
}

// at returns the sorted paths of the secrets that are the same file as path.
func (set secretSet) at(path string) (paths []string) {
	info, err := os.Stat(path)
	if err != nil {
		return nil
	}
	for _, s := range set[stampOf(info)] {
		if os.SameFile(s.info, info) {
			paths = append(paths, s.path)
		}
	}
	return paths
}
