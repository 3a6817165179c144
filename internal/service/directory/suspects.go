package directory

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// suspects describes where a scan has found the secrets, and so where their successors will be. Its methods look only at
// the requested path: their cost does not depend on the secrets, nor do they wait for the secrets' file systems.
//
// Paths are not compared, because a mount can give one folder two real paths.
type suspects struct {
	names   map[string]bool // names has those of all candidates. The value is false if they are all public.
	folders map[fileID]bool // folders has those that hold a secret.
	stores  []store
}

// An address is the way from a path to its file, which need not exist.
type address struct {
	names  []string // names has those of the symbolic links and of the file.
	folder fileID   // folder holds the file.
}

// A store is a folder below which new secrets may appear.
type store struct {
	path string // path identifies a store that did not exist at the last scan.
	id   fileID
}

func addressOf(path string) address {
	names, folder := followLinks(path)
	return address{names, idOf(folder)}
}

func storesAt(paths []string) (stores []store) {
	for _, path := range paths {
		stores = append(stores, store{path, idOf(path)})
	}
	return stores
}

func newSuspects(candidates map[string]candidate, stores []store) suspects {
	s := suspects{make(map[string]bool), make(map[fileID]bool), stores}
	for _, c := range candidates {
		mayBeSecret := c.isSecret || !c.isCertain
		for _, name := range c.names {
			s.names[name] = s.names[name] || mayBeSecret
		}
		if mayBeSecret {
			s.folders[c.folder] = true
		}
	}
	return s
}

// includesOld reports whether a file that has not changed since the scan may have become a secret, as when a link is
// switched to it. names are those by which it was reached.
func (s *suspects) includesOld(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return s.names[name] })
}

// includesNew reports whether the file at place, which has changed since the scan, may be a secret. With a single hard
// link, it has to be where the secrets are.
func (s *suspects) includesNew(place string, file state) bool {
	if file.links > 1 {
		return true
	}
	names, folder := followLinks(place)
	isCandidate := func(name string) bool { _, ok := s.names[name]; return ok }
	return slices.ContainsFunc(names, isCandidate) || s.folders[idOf(folder)] || s.isInStore(folder)
}

// isInStore reports whether folder may be a store, or below one.
func (s *suspects) isInStore(folder string) bool {
	if len(s.stores) == 0 {
		return false
	}
	path, err := filepath.EvalSymlinks(folder)
	if err != nil {
		return true
	}
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		id := idOf(path)
		if slices.ContainsFunc(s.stores, func(t store) bool { return t.path == path || t.id == id }) {
			return true
		}
	}
	return false
}

// followLinks follows path for as long as it is a symbolic link. It returns the name at each step, and the
// folder of the last.
func followLinks(path string) (names []string, folder string) {
	for {
		folder, _ = filepath.Split(path)
		names = append(names, nameOf(path))
		target, err := os.Readlink(path)
		if err != nil || len(names) == maxSteps {
			return names, folder
		}
		if path = target; !filepath.IsAbs(target) {
			path = folder + target // Join would remove a "..", which is wrong after a link.
		}
	}
}

// nameOf returns the last element of path, in lower case because some file systems ignore case.
func nameOf(path string) string { return strings.ToLower(filepath.Base(path)) }

// idOf returns the ID of what path leads to, or zero if there is nothing.
func idOf(path string) fileID {
	s, _ := newStep(path, true)
	return s.id()
}
