package certs

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/util/fileutil"
	"github.com/kzfast/kzfast/internal/util/watch"
)

const (
	maxFileBytes = 4 << 20

	// settle is the delay between the first change in a directory and reading its files, since a certificate and its
	// key are rarely written at the same instant.
	settle = 250 * time.Millisecond
)

// A reloader watches the files of a store, and reloads them when they change.
type reloader struct {
	mu      sync.Mutex // held for each load after Open
	s       *Store
	watcher *watch.Watcher
	files   []*file
	logged  map[string]State // the state last logged for each certificate, by its DER bytes
}

// A file is one certificate file of a store, together with its key file and password file.
type file struct {
	o        Options
	last     [sha256.Size]byte // hash of the data last read, and of the error, if any
	contents contents          // the contents at the last successful read
	data     [3][]byte         // the bytes that contents was parsed from: File, Key and PasswordFile
	err      error             // the error of the last read
}

func newReloader(s *Store, files []Options) *reloader {
	f := &reloader{s: s, logged: make(map[string]State)}
	for _, o := range files {
		f.files = append(f.files, &file{o: o})
	}
	var err error
	if f.watcher, err = watch.New(); err != nil {
		s.log.Warn("certificate folder not watched, files are read every minute", "err", err)
	}
	return f
}

func (f *reloader) watch() {
	for _, x := range f.files {
		f.watcher.Add(x.o.File, x.o.Key, x.o.PasswordFile)
	}
}

func (f *reloader) run() {
	defer close(f.s.ended)
	defer f.watcher.Close()
	f.watcher.Run(f.s.done, settle, func() bool {
		f.watch()
		f.refresh()
		return false
	})
}

func (f *reloader) refresh() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.load(time.Now(), readFile); err != nil {
		f.s.log.Error("changed certificates refused, the old ones stay in use", "err", err)
	}
}

// load reads the files, and serves their contents if anything has changed. For a file that is now damaged, the previous
// contents stay in use. Each error is returned only once, not on every call.
func (f *reloader) load(now time.Time, read reader) error {
	before, changed := f.s.current.Load(), false
	var faults []error
	var refused, updated []string
	for _, x := range f.files {
		isChanged := x.load(read)
		// Treat a damaged file as missing if Options.Later says that a good one will be written.
		if x.err != nil && x.o.Later && len(x.contents.pairs) == 0 {
			if changed = changed || before == nil; isChanged {
				f.s.log.Warn("stored certificate not used", "err", x.err)
			}
			continue
		}
		if x.err != nil {
			refused = append(refused, x.err.Error())
		}
		switch {
		case isChanged && x.err != nil:
			faults = append(faults, x.err)
		case isChanged:
			changed, updated = true, append(updated, x.o.File)
			for _, text := range x.unused() {
				f.s.log.Warn("part of a certificate file not used", "reason", text)
			}
		}
	}
	f.s.refused.Store(&refused)
	if before == nil && faults != nil {
		return faults[0]
	}
	if changed || now.After(before.until) {
		next := newSnapshot(f.files, now)
		var why []error
		if before != nil {
			switch why = next.retainUsable(before, f.s.hosts, now); {
			case changed && why != nil:
				faults = append(faults, why...)
			case changed:
				for _, file := range updated {
					f.s.log.Info("certificates changed", "file", file)
				}
			}
		}
		if why == nil { // do not save files that would leave a host without a usable certificate
			f.saveContents()
		}
		f.s.current.Store(next)
		if before != nil && changed && f.s.changed != nil {
			f.s.changed()
		}
	}
	f.warn(now)
	return errors.Join(faults...)
}

func (f *reloader) saveContents() {
	all := make(map[string][]byte)
	for _, x := range f.files {
		for i, path := range x.paths() {
			if x.data[i] != nil {
				all[path] = x.data[i]
			}
		}
	}
	f.s.contents.Store(&all)
}

func (x *file) paths() [3]string { return [3]string{x.o.File, x.o.Key, x.o.PasswordFile} }

// load reads the file, and reports whether its contents or its error have changed.
func (x *file) load(read reader) (isChanged bool) {
	h := sha256.New()
	c, err := x.read(h, read)
	if x.err = err; err == nil {
		x.contents = c
	} else {
		io.WriteString(h, err.Error())
	}
	before := x.last
	h.Sum(x.last[:0])
	return x.last != before
}

// maxListedParts is how many unused parts of a file are listed individually.
const maxListedParts = 10

// unused describes the unused parts of the file, each with its position and the reason.
func (x *file) unused() (list []string) {
	all := x.contents.unused
	for _, p := range all[:min(len(all), maxListedParts)] {
		list = append(list, x.o.describe(p))
	}
	if more := len(all) - maxListedParts; more > 0 {
		list = append(list, fmt.Sprintf("%s: %d more parts are not used", x.o.displayName(x.o.File), more))
	}
	return list
}

// displayName returns a file's name for messages, prefixed with its position in the configuration, if known.
func (o Options) displayName(file string) string {
	if o.At != "" {
		return o.At + ": " + file
	}
	return file
}

// describe returns the error message for a part of the files of o.
func (o Options) describe(p *partError) string {
	at := o.File
	if p.keys && o.Key != "" {
		at = o.Key
	}
	return o.displayName(at+p.at) + ": " + p.err.Error()
}

// read reads the files of x, and writes all their bytes to the hash seen. It parses them only if they have changed,
// because any event in a directory causes all files to be read, and a key can take milliseconds to decrypt and check.
func (x *file) read(seen hash.Hash, readFile reader) (contents, error) {
	o := x.o
	fail := func(file string, err error) (contents, error) {
		if pe, ok := errors.AsType[*fs.PathError](err); ok {
			err = pe.Err
		}
		return contents{}, fmt.Errorf("%s: %w", o.displayName(file), err)
	}
	var data [3][]byte
	if o.Override != nil {
		data[0], data[1] = o.Override()
	}
	for i, file := range x.paths() {
		if file == "" {
			continue
		}
		var err error
		if data[i] == nil {
			data[i], err = readFile(file)
		}
		if o.Later && errors.Is(err, fs.ErrNotExist) {
			return contents{}, nil
		} else if err != nil {
			return fail(file, err)
		}
		fmt.Fprintf(seen, "%d\n", len(data[i]))
		_, _ = seen.Write(data[i])
	}
	if x.err == nil && [sha256.Size]byte(seen.Sum(nil)) == x.last {
		return x.contents, nil
	}
	password := o.Password
	if o.PasswordFile != "" {
		var err error
		if password, err = fileutil.FirstLine(data[2]); err != nil {
			return fail(o.PasswordFile, err)
		}
	}
	c, err := readShared(data[0], data[1], password)
	switch {
	case errors.Is(err, ErrFormat) && o.Type != "":
		err = fmt.Errorf("it is not %s: %w", o.Type, err)
	case err == nil && o.Serving && c.locked:
		err = errNoPassword
	case err == nil && o.Serving && len(c.pairs) == 0:
		err = errNoKey
	}
	if p, ok := errors.AsType[*partError](err); ok {
		if p.keys && errors.Is(p.err, errLoneKey) {
			p.err = errOtherKey
		}
		return contents{}, errors.New(o.describe(p))
	}
	if err != nil {
		return fail(o.File, err)
	}
	x.data = data
	return c, nil
}

// A reader returns the bytes of a file.
type reader func(file string) ([]byte, error)

func readInherited(files map[string][]byte) reader {
	return func(file string) ([]byte, error) {
		if data, ok := files[file]; ok {
			return data, nil
		}
		return nil, fs.ErrNotExist
	}
}

// readFile reads a regular file of bounded size.
func readFile(file string) ([]byte, error) {
	data, err := fileutil.ReadRegularText(file, maxFileBytes+1)
	if len(data) > maxFileBytes {
		return nil, fmt.Errorf("it is larger than %d bytes", maxFileBytes)
	}
	return data, err
}

// warn logs each certificate in use that is expired, expiring or not yet valid, once per state.
func (f *reloader) warn(now time.Time) {
	in := f.s.current.Load()
	for _, c := range in.list {
		id, v := string(c.Leaf.Raw), in.evaluate(c, now)
		if v.State == f.logged[id] || in.replaced(c, now) {
			continue
		}
		f.logged[id] = v.State
		about := []any{"hosts", name(c.Leaf), "until", v.Of.NotAfter, "file", in.from[c]}
		if by := v.Authority(); by != "" {
			about = append(about, "authority", by)
		}
		switch v.State {
		case Good:
		case Expired:
			f.s.log.Error("certificate expired", about...)
		case Early:
			f.s.log.Error("certificate not valid yet", append(about, "from", v.Of.NotBefore)...)
		default:
			f.s.log.Warn("certificate expires soon", append(about, "days", int(v.Of.NotAfter.Sub(now).Hours()/24))...)
		}
	}
}
