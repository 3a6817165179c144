package directory

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
)

// A 404 tells the client nothing about the disk. This file tells the operator which file was looked for, and why it is
// not served.

var (
	errDotFile    = errors.New("names that begin with a dot are hidden (kz:dotfiles)")
	errNoIndex    = errors.New("it is a directory without a welcome file, and listings are off")
	errFileSlash  = errors.New("it is a file, but the request path ends in a slash")
	errNotRegular = errors.New("it is not a regular file")
)

// lookUp opens the file that would be the response, and reports any failure to the operator. The status is 0 on
// success.
func (h *Handler) lookUp(name string) (*os.File, state, int) {
	f, info, err := h.openFile(name)
	if err != nil {
		h.report(name, err)
		return nil, info, statusOf(err)
	}
	return f, info, 0
}

// report passes the result of looking up name to the observer, or else logs a failure at debug level. err is nil if the
// file is served.
func (h *Handler) report(name string, err error) {
	log := h.options.Logger
	if h.observe == nil && (err == nil || log == nil || !log.Enabled(context.Background(), slog.LevelDebug)) {
		return
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok && e.Path == h.dir {
		err = fmt.Errorf("the base directory: %w", e.Err)
	} else if ok {
		err = e.Err
	}
	if file := filepath.Join(h.dir, name); h.observe != nil {
		h.observe(file, err)
	} else {
		log.Debug("file not served", "file", fmt.Sprintf("%.512s", file), "reason", err.Error())
	}
}

// Observed returns a handler like h that caches and logs nothing. It calls observe for each file that it looks for,
// with a nil error for the one that it serves.
func (h *Handler) Observed(observe func(file string, err error)) (http.Handler, error) {
	o := h.options
	o.Memory, o.Dates = nil, nil
	observed, err := New(o)
	if observed == nil {
		return nil, err
	}
	observed.observe = observe
	return observed, nil
}
