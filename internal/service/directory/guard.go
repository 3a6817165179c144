package directory

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// A guard keeps the [Secrets] from being served out of one directory. A file is checked when it is opened, so one in the
// [Memory] costs nothing. It is checked against the last scan of the secrets, and a request waits for a new scan only if
// the file is among the [suspects]. [Secrets.Watch] finds any other change.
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

// open returns what open does, or errSecret. name is the file that it opens.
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
	isOld := g.secrets.covers(file) // Ask first, so that the index is at least as recent as the answer.
	index := g.secrets.index.Load()
	switch {
	case index.current == nil: // No scan has ended yet.
		return true
	case !isOld: // It may also have reused the inode of a secret that is gone.
		return index.current[file.id()] || index.includesNew(filepath.Join(g.dir, name), file)
	case g.follows:
		names, _ := followLinks(filepath.Join(g.dir, name))
		return index.includesOld(names...)
	default: // Links need no look: any file that they lead to has been served under its own name.
		return index.includesOld(nameOf(name))
	}
}

// isPublic reports whether a file inside the directory is certain to be no secret. It is for event loops: it never scans,
// and looks only at a path that the kernel has just found in its cache.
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

// isCompressedSecret reports whether name is NAME.gz or the like, beside a secret NAME: a build has compressed the whole
// folder.
func (g guard) isCompressedSecret(name string, scan func()) bool {
	original, isCompressed := cutCoding(name)
	return isCompressed && g.isSecret(original, scan)
}

// isSecret reports whether name leads to a secret. It calls scan if the last one cannot tell.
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
