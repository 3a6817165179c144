// Package directory serves the files below one directory over plain HTTP
// (protocol.md §8.1, config.md §12.1 row "directory").
//
// Small files are in a [Memory], from where event loops answer ([Handler.Serve]) once they have looked
// whether the file on disk is still the same. A loop also reads small files from the page cache, and finds
// the fallback and compressed copies in memory. Whatever may wait for the disk is done by [Handler.ServeHTTP]
// in a goroutine, which leaves a long file to the loop again: see the packages httpadapter and download.
//
// A handler never writes, never lists a directory unless told to, and with the
// default options never opens anything outside its base directory: every
// element of a path is resolved by [os.Root], so no symbolic link leads out.
// With any options it refuses the gateway's [Secrets].
//
//	request path ── prefix ── segments ──▶ file ──▶ preconditions ──▶ 200 206 304 412
//	                   404       400        404 302 (directory without "/")
//
// Header order and set are those of protocol.md §1.4 and §8.1.
//
//	h, err := directory.New(directory.Options{Dir: "/srv/web", Welcome: "index.html"})
//	route.Site = h
package directory

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/httpadapter"
)

// Options says what a [Handler] serves and how. Dir is required, all
// other zero values are KAAZING Gateway's defaults.
type Options struct {
	// Prefix is the path of the accept URI, decoded; "" is "/". Only whole
	// segments match it: "/doc" serves "/doc" and "/doc/x", not "/docs".
	Prefix string

	// Dir is the base directory. It is opened anew for each request, so a
	// release may be switched by renaming or relinking it.
	Dir string

	// Unchecked keeps New from looking at Dir, which is left to the caller: see [Check].
	Unchecked bool

	// Welcome is the name of the file that stands for a directory; "" = none.
	Welcome string

	// Fallback is the slash-separated name of the file for pages that do not exist; "" = none.
	Fallback string

	// ErrorPages is a directory whose <code>.html files replace the built-in
	// error bodies; "" = none. It need not exist.
	ErrorPages string

	// Indexes lists a directory that has no welcome file.
	Indexes bool

	// FollowLinks serves symbolic links that lead out of Dir
	// (symbolic-links=follow). Otherwise such a link is 404, whichever element
	// of the path it is.
	FollowLinks bool

	// DropQuery leaves the query of a request out of the redirect that adds a
	// slash to the path of a directory.
	DropQuery bool

	// DotFiles serves and lists names that begin with a dot, which are 404
	// otherwise, except for .well-known at the top.
	DotFiles bool

	// Ranges answers single byte ranges with 206.
	Ranges bool

	// Precompressed serves NAME.br, NAME.zst or NAME.gz in place of NAME to a client that accepts it, provided that
	// it decompresses to the content of NAME.
	Precompressed bool

	// Verifier remembers which precompressed files have that content; nil gives the handler one of its own.
	Verifier *Verifier

	// Locations give Cache-Control and Expires to the files they match.
	Locations []Location

	// RevalidateHTML gives Cache-Control: no-cache to HTML files that no location matches.
	RevalidateHTML bool

	// Dates notices files that change and keep their date; nil notices none.
	Dates *Dates

	// MIME gives media types by extension, in lower case and without dot.
	MIME map[string]string

	// Secrets get 404, as if they did not exist; nil = none.
	Secrets *Secrets

	// Memory keeps small files for [Handler.Serve]; without one it leaves all requests to ServeHTTP.
	Memory *Memory

	// Layout is that of the response heads.
	Layout http1.Layout

	// Logger gets a debug message for each file that is not served, and a warning for each precompressed file that has
	// the wrong content; nil = none.
	Logger *slog.Logger

	// now is the clock for Expires and cache lifetimes; nil = time.Now.
	now func() time.Time
}

// A Handler serves one directory. It is safe for any goroutine, holds no file
// open between requests and needs no closing.
type Handler struct {
	files      base
	dir        string // absolute
	memory     *Memory
	device     localDevice
	guard      guard // of dir
	pageGuard  guard // of errorPages
	prefix     []string
	welcome    string
	fallback   string
	errorPages string
	indexes    bool
	dotFiles   bool
	ranges     bool
	dropQuery  bool
	rules      []rule
	mime       map[string]string
	layout     http1.Layout
	now        func() time.Time
	disk       *httpadapter.Adapter // runs ServeHTTP

	precompressed  bool
	revalidateHTML bool
	dates          *Dates

	options Options
	observe func(file string, err error) // see Observed
}

// New checks o and returns its handler. The error names the faulty option. If the directory is only missing, New
// returns a handler with the error, which answers 404 until the directory is there. Otherwise the handler is nil.
func New(o Options) (*Handler, error) {
	if o.Verifier == nil {
		o.Verifier = new(Verifier)
	}
	h := &Handler{
		welcome: o.Welcome, fallback: o.Fallback, errorPages: o.ErrorPages,
		indexes: o.Indexes, dotFiles: o.DotFiles, ranges: o.Ranges, dropQuery: o.DropQuery,
		mime: o.MIME, memory: o.Memory, layout: o.Layout, now: o.now, precompressed: o.Precompressed, revalidateHTML: o.RevalidateHTML,
		dates: o.Dates, options: o,
	}
	h.disk = httpadapter.New(h, httpadapter.Options{MaxConcurrent: maxConcurrent, Header: h.needsHeader, NoClient: true, Layout: o.Layout})
	if h.now == nil {
		h.now = time.Now
	}
	for _, s := range strings.Split(o.Prefix, "/") {
		if s != "" {
			h.prefix = append(h.prefix, s)
		}
	}
	var missing error
	if !o.Unchecked {
		missing = Check(o.Dir)
	}
	if missing != nil && !errors.Is(missing, fs.ErrNotExist) {
		return nil, missing
	}
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("directory: base %q: %w", o.Dir, err)
	}
	h.dir, h.files = dir, restricted(dir)
	h.guard = guard{secrets: o.Secrets, dir: dir, follows: o.FollowLinks}
	h.pageGuard = guard{secrets: o.Secrets, dir: o.ErrorPages}
	if o.FollowLinks {
		h.files = following(dir)
	}
	if h.rules, err = compile(o.Locations); err != nil {
		return nil, fmt.Errorf("directory: %w", err)
	}
	return h, missing
}

// Check returns why dir cannot be served. The error wraps [fs.ErrNotExist] if it is only missing.
func Check(dir string) error {
	info, err := os.Stat(dir)
	if err == nil && !info.IsDir() {
		err = syscall.ENOTDIR
	}
	if err != nil {
		return fmt.Errorf("directory: base %q: %w", dir, err)
	}
	return nil
}

// ServeHTTP answers one request from the disk. Methods other than GET and HEAD are 405.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		h.fail(w, r, http.StatusMethodNotAllowed)
		return
	}
	t, status := resolve(h.prefix, cmp.Or(r.URL.RawPath, r.URL.EscapedPath()))
	if status == 0 && t.hidden && !h.dotFiles {
		h.report(t.name, errDotFile)
		status = http.StatusNotFound
	}
	if status != 0 {
		h.failOrFallBack(w, r, t, status)
		return
	}
	f, info, status := h.lookUp(t.name)
	if status != 0 {
		h.failOrFallBack(w, r, t, status)
		return
	}
	defer f.Close()
	switch {
	case info.isDir() && !t.slash && h.isFolderRoute(t, r.Header):
		h.failOrFallBack(w, r, t, http.StatusNotFound)
	case info.isDir() && !t.slash:
		h.redirect(w, r, t)
	case info.isDir():
		h.serveDirectory(w, r, t, f)
	case t.slash:
		h.report(t.name, errFileSlash)
		h.fail(w, r, http.StatusNotFound)
	default:
		h.serveFile(w, r, t.sent, t.name, f, info)
	}
}

// redirect adds the slash that relative links in a directory need.
func (h *Handler) redirect(w http.ResponseWriter, r *http.Request, t target) {
	location := t.escaped + "/"
	if r.URL.RawQuery != "" && !h.dropQuery {
		location += "?" + r.URL.RawQuery
	}
	w.Header().Set("Location", location)
	h.empty(w, r, http.StatusFound)
}

func (h *Handler) serveDirectory(w http.ResponseWriter, r *http.Request, t target, dir *os.File) {
	if h.welcome != "" {
		name := path.Join(t.name, h.welcome)
		f, info, status := h.lookUp(name)
		if status == 0 {
			defer f.Close()
			if !info.isDir() {
				h.serveFile(w, r, t.sent, name, f, info)
				return
			}
		} else if !h.indexes || status != http.StatusNotFound {
			h.failOrFallBack(w, r, t, status)
			return
		}
	}
	if !h.indexes {
		h.report(t.name, errNoIndex)
		h.failOrFallBack(w, r, t, http.StatusNotFound)
		return
	}
	h.serveListing(w, r, t, dir)
}

// open returns a regular file or a directory, or the status that is owed.
func (h *Handler) open(name string) (*os.File, state, int) {
	f, info, err := h.openFile(name)
	if err != nil {
		return nil, info, statusOf(err)
	}
	return f, info, 0
}

// openFile opens a directory, or a regular file that is no secret.
func (h *Handler) openFile(name string) (*os.File, state, error) {
	return h.guard.open(name, func() (*os.File, state, error) { return withState(h.files.Open(name)) })
}

// withState adds the state to the result of an open, and refuses all but regular files and directories.
func withState(f *os.File, err error) (*os.File, state, error) {
	if err != nil {
		return nil, state{}, err
	}
	info, err := stateIn(f)
	if err != nil || info.kind != syscall.S_IFREG && !info.isDir() {
		f.Close()
		return nil, state{}, cmp.Or(err, errNotRegular)
	}
	return f, info, nil
}

// statusOf tells our own trouble from whatever a path can be made to cause.
func statusOf(err error) int {
	for _, own := range []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EIO, errUnsteady} {
		if errors.Is(err, own) {
			return http.StatusInternalServerError
		}
	}
	return http.StatusNotFound
}
