package directory

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// A guard prevents one directory from serving the gateway's [Secrets]. A file is checked only when it is opened, so
// cache hits cost nothing. The check uses the last scan of the secrets, and a request waits for a new scan only if the
// file is among the [suspects]. [Secrets.Watch] finds all other changes.
type guard struct {
	secrets *Secrets // nil for none
	dir     string
	follows bool // Links may lead out of dir.
}

var (
	errSecret   = errors.New("it is one of the gateway's keys, passwords or configuration files")
	errUnsteady = errors.New("it changes too often to be told from the gateway's secrets")
)

// maxOpens bounds the attempts to open a file while both it and the secrets are being replaced.
const maxOpens = 8

// An opener opens a regular file or a directory.
type opener func() (*os.File, state, error)

// open calls the given opener for the file name, and returns its results. It fails with errSecret if the file is a
// secret.
func (g guard) open(name string, open opener) (*os.File, state, error) {
	if g.secrets == nil {
		return open()
	}
	var previous state
	for range maxOpens {
		before := g.secrets.index.Load()
		f, info, err := open()
		if err != nil || info.isDir() {
			return f, info, err
		}
		if g.needsScan(name, info) {
			g.secrets.Scan()
		}
		index := g.secrets.index.Load()
		if index.has(info) || g.isCompressedSecret(name, g.secrets.Scan) {
			_ = f.Close() // nothing was written
			return nil, state{}, errSecret
		}
		// If the secrets have changed meanwhile, f may be a key that was replaced before any scan saw it.
		if index == before || info == previous {
			return f, info, nil
		}
		_ = f.Close() // nothing was written
		previous = info
	}
	return nil, state{}, errUnsteady
}

// needsScan reports whether file may have become a secret since the last scan.
func (g guard) needsScan(name string, file state) bool {
	isOld := g.secrets.covers(file) // Call covers before loading the index, so that the index is at least as recent.
	index := g.secrets.index.Load()
	switch {
	case index.current == nil: // No scan has ended yet.
		return true
	case !isOld: // A new file may also have reused the inode of a deleted secret.
		return index.current[file.id()] || index.includesNew(filepath.Join(g.dir, name), file)
	case g.follows:
		names, _ := followLinks(filepath.Join(g.dir, name))
		return index.includesOld(names...)
	default: // Links stay inside the directory, where their targets are served under their own names anyway.
		return index.includesOld(nameOf(name))
	}
}

// isPublic reports whether a file inside the directory is certainly not a secret. Event loops may call it, because it
// never scans the secrets, and examines only a path that the kernel has just found in its cache.
func (g guard) isPublic(name string, file state) bool {
	if g.secrets == nil {
		return true
	}
	g.follows = false // An event loop opens nothing outside of the directory.
	_, isCompressed := cutCoding(name)
	return !isCompressed && !g.needsScan(name, file) && !g.knows(file)
}

// knows reports whether file was a secret at the last scan.
func (g guard) knows(file state) bool { return g.secrets != nil && g.secrets.index.Load().has(file) }

// filter returns a function that reports whether a listing has to omit a file. It scans at most once.
func (g guard) filter() func(name string) bool {
	if g.secrets == nil {
		return func(string) bool { return false }
	}
	scan := sync.OnceFunc(g.secrets.Scan)
	return func(name string) bool { return g.isSecret(name, scan) || g.isCompressedSecret(name, scan) }
}

// isCompressedSecret reports whether name is a precompressed copy of a secret, such as key.pem.gz next to key.pem. Such
// copies arise when a build compresses a whole directory.
func (g guard) isCompressedSecret(name string, scan func()) bool {
	original, isCompressed := cutCoding(name)
	return isCompressed && g.isSecret(original, scan)
}

// isSecret reports whether the file name is a secret. It first calls scan if the last scan may be outdated for that
// file.
func (g guard) isSecret(name string, scan func()) bool {
	s, ok := newStep(filepath.Join(g.dir, name), true)
	if !ok || s.isDir() {
		return false
	}
	if g.needsScan(name, s.state) {
		scan()
	}
	return g.knows(s.state)
}

// cutCoding returns name without the extension of a precompressed file, and whether it has one.
func cutCoding(name string) (original string, ok bool) {
	dot := strings.LastIndexByte(name, '.')
	if dot < 0 || !slices.ContainsFunc(extensions[1:], func(e string) bool { return strings.EqualFold(e, name[dot:]) }) {
		return name, false
	}
	return name[:dot], true
}
