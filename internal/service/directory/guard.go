package directory

import (
	"errors"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// A guard keeps the [Secrets] from being served out of one directory. A file is checked when it is opened, so one in the
// [Memory] costs nothing. The secrets are scanned again for a file that has changed since the last scan, and otherwise once
// in maxAge. That would miss a link or a folder that is switched to an older key, so they are scanned for every file if the
// directory has a secret, or if the file may lie outside of it.
type guard struct {
	secrets *Secrets // nil for none
	dir     string

	due     atomic.Int64 // when isClean is to be found out again, in nanoseconds since epoch
	isClean atomic.Bool  // the path of no secret leads into dir
}

var (
	errSecret   = errors.New("it is one of the gateway's keys, passwords or configuration files")
	errUnsteady = errors.New("it changes too often to be told from the gateway's secrets")
)

// maxOpens bounds the attempts to open a file while both it and the secrets are being replaced.
const maxOpens = 8

// An opener opens a regular file or a directory.
type opener func() (*os.File, state, error)

// open returns what open does, or errSecret. mayBeOutside says that it follows links out of the directory.
func (g *guard) open(open opener, mayBeOutside bool) (*os.File, state, error) {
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
		index := g.indexFor(info, mayBeOutside)
		if index.has(info) {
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

// indexFor returns an index that is recent enough to judge file. It may wait for the disk.
func (g *guard) indexFor(file state, mayBeOutside bool) *secretIndex {
	now, due := int64(time.Since(epoch)), g.due.Load()
	isDue := now >= due && g.due.CompareAndSwap(due, now+int64(maxAge))
	if isDue {
		g.isClean.Store(!g.secrets.list.AnyBelow(g.dir))
	}
	if isDue || mayBeOutside || !g.isClean.Load() || !g.secrets.covers(file) {
		g.secrets.Scan()
	}
	return g.secrets.index.Load()
}

// isPublic reports whether a file inside the directory is certain to be no secret. It does not wait, and so is for loops.
func (g *guard) isPublic(name string, file state) bool {
	if g.secrets == nil {
		return true
	}
	_, isCompressed := cutCoding(name)
	return !isCompressed && g.isClean.Load() && int64(time.Since(epoch)) < g.due.Load() && g.secrets.covers(file) && !g.knows(file)
}

// knows reports whether file was a secret at the last scan.
func (g *guard) knows(file state) bool { return g.secrets != nil && g.secrets.index.Load().has(file) }

// isCompressedSecret reports whether place is NAME.gz or the like, beside a secret NAME: a build has compressed the whole folder.
func (g *guard) isCompressedSecret(place string) bool {
	original, isCompressed := cutCoding(place)
	return isCompressed && g.knowsPlace(original)
}

// knowsPlace is knows for the file that place leads to.
func (g *guard) knowsPlace(place string) bool {
	if g.secrets == nil {
		return false
	}
	s, ok := newStep(place, true)
	return ok && g.knows(s.state)
}

// cutCoding returns name without the extension of a precompressed file, and whether it has one.
func cutCoding(name string) (original string, ok bool) {
	dot := strings.LastIndexByte(name, '.')
	if dot < 0 || !slices.ContainsFunc(extensions[1:], func(e string) bool { return strings.EqualFold(e, name[dot:]) }) {
		return name, false
	}
	return name[:dot], true
}
