package check

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// maxEntries bounds the directory entries that are read for each kind of note, in all directories together.
const maxEntries = 20_000

// findFile returns the name of a file in or below the folder start that d serves and that fits. Names begin with a slash, and
// are relative to the directory of d. It reads at most limit entries, the shallowest first, and descends into no symbolic link.
func findFile(d *conf.DirectoryProperties, start string, limit int, fits func(name string) bool) (name string, ok bool) {
	for queue := []string{start}; len(queue) > 0 && limit > 0; queue = queue[1:] {
		entries := readEntries(filepath.Join(d.Directory, queue[0]), limit)
		limit -= len(entries)
		for _, e := range entries {
			switch name := queue[0] + "/" + e.Name(); {
			case e.IsDir():
				queue = append(queue, name)
			case fits(name) && isServedFile(d, name):
				return name, true
			}
		}
	}
	return "", false
}

// readEntries returns up to limit entries of a folder, sorted by name. An unreadable folder has none, since it cannot
// be served either.
func readEntries(folder string, limit int) []fs.DirEntry {
	if info, err := os.Stat(folder); err != nil || !info.IsDir() { // Opening a FIFO would block.
		return nil
	}
	f, err := os.Open(folder)
	if err != nil {
		return nil
	}
	defer f.Close()
	entries, _ := f.ReadDir(limit)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries
}

// isServedFile reports whether name is a regular file, and leaves the directory only if d follows symbolic links.
func isServedFile(d *conf.DirectoryProperties, name string) bool {
	path := filepath.Join(d.Directory, name)
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	inside, err := filepath.Rel(realPath(d.Directory), realPath(path))
	return d.FollowLinks || err == nil && filepath.IsLocal(inside)
}

// isHidden reports whether kz:dotfiles applies to a name.
func isHidden(name string) bool {
	if strings.HasPrefix(name, "/.well-known/") {
		name = name[len("/.well-known"):]
	}
	return strings.Contains(name, "/.")
}
