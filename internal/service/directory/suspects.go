package directory

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// suspects records the names and folders in which the last scan found secrets, since a renewed secret appears in the
// same place. Its methods examine only the requested path, so their cost does not depend on the number of secrets, and
// they never wait for a secret's file system.
//
// Folders are compared by inode, because a mount can give one folder two real paths.
type suspects struct {
	names   map[string]bool // the base name of each candidate, and whether a file of that name may be secret
	folders map[fileID]bool // the folders that hold a secret
	stores  []store
}

// An address describes how a path leads to its file. The file need not exist.
type address struct {
	names  []string // the base names of the symbolic links on the way, and of the file
	folder fileID   // the folder that holds the file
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

// includesNew reports whether the file at the path place, which has changed since the scan, may be a secret. A file
// with a single hard link can be a secret only if it has a secret's name or lies in a secret's folder.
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

// idOf returns the device and inode of the file or folder at path, or zero if it does not exist.
func idOf(path string) fileID {
	s, _ := newStep(path, true)
	return s.id()
}
