package download

import (
	"os"
	"sync/atomic"
	"time"
)

// maxPrefetches is how many downloads of a shared file may wait for the disk at a time. Each holds a thread meanwhile.
const maxPrefetches = 8

// A Shared is an open file for many downloads. They can be started on an event loop, and skip prefetching a range that
// another has just prefetched. It is safe for any goroutine.
type Shared struct {
	file       *os.File
	slots      chan struct{}
	prefetched atomic.Pointer[extent]
}

// An extent is a part of a file that was in the page cache at some time.
type extent struct {
	from, to int64
	at       time.Time
}

// has reports whether the byte at offset is assumed to be in the page cache still.
func (e *extent) has(offset int64) bool { return e.from <= offset && offset < e.to && e.isFresh() }

func (e *extent) isFresh() bool { return time.Since(e.at) <= windowLife }

// Share returns a Shared for f. The caller still owns f.
func Share(f *os.File) (*Shared, error) {
	own, err := duplicate(f)
	if err != nil {
		return nil, err
	}
	s := &Shared{file: own, slots: make(chan struct{}, maxPrefetches)}
	s.prefetched.Store(new(extent))
	return s, nil
}

// Download is like [New], but never blocks on the disk. It fails after Close.
func (s *Shared) Download(offset, length int64) (*Download, error) {
	own, err := duplicate(s.file)
	if err != nil {
		return nil, err
	}
	return &Download{file: own, shared: s, offset: offset, left: length, window: minWindow}, nil
}

// Close closes the file. Downloads in progress continue.
func (s *Shared) Close() error { return s.file.Close() }

// prefetch brings up to n bytes from offset into the page cache, and records the range for other downloads. f is the
// calling download's descriptor of the shared file.
func (s *Shared) prefetch(f *os.File, offset, n int64) extent {
	s.slots <- struct{}{}
	defer func() { <-s.slots }()
	e := prefetchExtent(f, offset, n)
	switch known := s.prefetched.Load(); {
	case known.isFresh() && e.from <= known.to && known.from <= e.to:
		s.prefetched.Store(&extent{min(known.from, e.from), max(known.to, e.to), known.at})
	case !known.isFresh() || e.from < known.from: // prefer the earlier range, since most downloads start at offset 0
		s.prefetched.Store(&e)
	}
	return e
}

// prefetchExtent calls prefetch and returns the cached range with the current time.
func prefetchExtent(f *os.File, offset, n int64) extent {
	to := offset + prefetch(f, offset, n)
	return extent{offset, to, time.Now()}
}
