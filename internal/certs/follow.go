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

	"github.com/kzfast/kzfast/internal/util/textfile"
	"github.com/kzfast/kzfast/internal/util/watch"
)

const (
	maxFileBytes = 4 << 20

	// settle is how long after the first change in a folder the files are read:
	// a certificate and its key are rarely written at once.
	settle = 250 * time.Millisecond
)

// A follower reads the files of a store again when they change.
type follower struct {
	mu      sync.Mutex // held for each load after Open
	s       *Store
	watcher *watch.Watcher
	files   []*file
	said    map[string]State // what was logged about a certificate, by its bytes
}

// A file is one of a store, with its keys and password.
type file struct {
	o     Options
	last  [sha256.Size]byte // of what was read last, or of the error
	holds contents          // when it was last read without an error
	data  [3][]byte         // that holds was parsed from: File, Key and PasswordFile
	err   error             // of the last reading
}

func newFollower(s *Store, files []Options) *follower {
	f := &follower{s: s, said: make(map[string]State)}
	for _, o := range files {
		f.files = append(f.files, &file{o: o})
	}
	var err error
	if f.watcher, err = watch.New(); err != nil {
		s.log.Warn("certificate folder not watched, files are read every minute", "err", err)
	}
	return f
}

func (f *follower) watch() {
	for _, x := range f.files {
		f.watcher.Add(x.o.File, x.o.Key, x.o.PasswordFile)
	}
}

func (f *follower) run() {
	defer close(f.s.ended)
	defer f.watcher.Close()
	f.watcher.Run(f.s.done, settle, func() bool {
		f.watch()
		f.refresh()
		return false
	})
}

func (f *follower) refresh() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.load(time.Now(), readFile); err != nil {
		f.s.log.Error("changed certificates refused, the old ones stay in use", "err", err)
	}
}

// load reads the files, and takes what they hold if that is new: of each file what it held before if it is damaged now.
// An error is returned once, not at each try.
func (f *follower) load(now time.Time, read reader) error {
	before, changed := f.s.now.Load(), false
	var faults []error
	var refused, updated []string
	for _, x := range f.files {
		news := x.load(read)
		if x.err != nil && x.o.Later && len(x.holds.pairs) == 0 { // it counts as missing, since whoever writes it replaces it
			if changed = changed || before == nil; news {
				f.s.log.Warn("stored certificate not used", "err", x.err)
			}
			continue
		}
		if x.err != nil {
			refused = append(refused, x.err.Error())
		}
		switch {
		case news && x.err != nil:
			faults = append(faults, x.err)
		case news:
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
			switch why = next.keep(before, f.s.hosts, now); {
			case changed && why != nil:
				faults = append(faults, why...)
			case changed:
				for _, file := range updated {
					f.s.log.Info("certificates changed", "file", file)
				}
			}
		}
		if why == nil { // else the files alone would leave a host without a certificate
			f.saveContents()
		}
		f.s.now.Store(next)
		if before != nil && changed && f.s.changed != nil {
			f.s.changed()
		}
	}
	f.warn(now)
	return errors.Join(faults...)
}

func (f *follower) saveContents() {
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

// load reports whether the file holds something new, or is wrong in a new way.
func (x *file) load(read reader) (news bool) {
	h := sha256.New()
	c, err := x.read(h, read)
	if x.err = err; err == nil {
		x.holds = c
	} else {
		io.WriteString(h, err.Error())
	}
	before := x.last
	h.Sum(x.last[:0])
	return x.last != before
}

// maxTold is how many parts of a file are named that are not used.
const maxTold = 10

// unused says which parts of the file are not used, with their places, and why.
func (x *file) unused() (list []string) {
	all := x.holds.unused
	for _, p := range all[:min(len(all), maxTold)] {
		list = append(list, x.o.describe(p))
	}
	if more := len(all) - maxTold; more > 0 {
		list = append(list, fmt.Sprintf("%s: %d more parts are not used", x.o.place(x.o.File), more))
	}
	return list
}

// place is how messages call a file of o.
func (o Options) place(file string) string {
	if o.At != "" {
		return o.At + ": " + file
	}
	return file
}

// describe says what is wrong with a part of the files of o.
func (o Options) describe(p *part) string {
	at := o.File
	if p.keys && o.Key != "" {
		at = o.Key
	}
	return o.place(at+p.at) + ": " + p.err.Error()
}

// read reads the files of x. All that they hold is written to seen. It is parsed only if it has changed, because any
// event in a folder has all files read, and a key can take milliseconds to decrypt and check.
func (x *file) read(seen hash.Hash, readFile reader) (contents, error) {
	o := x.o
	fail := func(file string, err error) (contents, error) {
		if pe, ok := errors.AsType[*fs.PathError](err); ok {
			err = pe.Err
		}
		return contents{}, fmt.Errorf("%s: %w", o.place(file), err)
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
		return x.holds, nil
	}
	password := o.Password
	if o.PasswordFile != "" {
		var err error
		if password, err = textfile.FirstLine(data[2]); err != nil {
			return fail(o.PasswordFile, err)
		}
	}
	c, err := read(data[0], data[1], password)
	switch {
	case errors.Is(err, ErrFormat) && o.Type != "":
		err = fmt.Errorf("it is not %s: %w", o.Type, err)
	case err == nil && o.Serving && c.locked:
		err = errNoPassword
	case err == nil && o.Serving && len(c.pairs) == 0:
		err = errNoKey
	}
	if p, ok := errors.AsType[*part](err); ok {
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
	data, err := textfile.ReadRegular(file, maxFileBytes+1)
	if len(data) > maxFileBytes {
		return nil, fmt.Errorf("it is larger than %d bytes", maxFileBytes)
	}
	return data, err
}

// warn tells of each certificate in use, once per state.
func (f *follower) warn(now time.Time) {
	in := f.s.now.Load()
	for _, c := range in.list {
		id, v := string(c.Leaf.Raw), in.judge(c, now)
		if v.State == f.said[id] || in.replaced(c, now) {
			continue
		}
		f.said[id] = v.State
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
