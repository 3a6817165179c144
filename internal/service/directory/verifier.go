package directory

import (
	"bytes"
	"errors"
	"hash/maphash"
	"io"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// Timestamps do not tell whether app.js.gz belongs to app.js: a rollback restores the old time of app.js, and build
// tools set times at will. A precompressed file is therefore decompressed and compared with its original, once for each
// version of the two.

const (
	// maxVerifyWait is how long after its start a comparison may delay requests. Later ones get the original.
	maxVerifyWait = time.Second
	// maxVerdicts bounds the results that a [Verifier] remembers, at about 40 bytes each.
	maxVerdicts = 1 << 17
	// maxComparisons bounds the comparisons that are running or queued.
	maxComparisons = 1 << 10
	// maxZstdWindow is the largest window in bytes that an HTTP client has to support (RFC 9659 §3).
	maxZstdWindow = 8 << 20
)

// A Verifier remembers which precompressed files have the content of their originals. The zero value is ready for use,
// and safe for any goroutine. Event loops never use it.
type Verifier struct {
	mu       sync.Mutex
	seed     maphash.Seed
	verdicts map[uint64]bool        // verdicts has the results by the hash of their [filePair].
	pending  map[uint64]*comparison // pending has the same keys.

	// One comparison of each class runs at a time. That bounds the decoders' memory, and a huge file does not hold up
	// the scripts of a page.
	small, large sync.Mutex
}

// A filePair identifies one version of an original and one version of its precompressed sibling.
type filePair struct {
	original, sibling state
	coding            compression.Coding
	// isQuiet is false while a file could still change without a change of its state. Such a pair is compared again
	// once it is quiet.
	isQuiet bool
}

// A comparison is a pending check of one [filePair].
type comparison struct {
	deadline time.Time
	done     chan struct{}
	// The results are valid once done is closed. After an error, nothing is known.
	matches bool
	err     error
}

// verify reports whether the given version of a precompressed sibling has the content of original. It may wait for
// maxVerifyWait. isFinal is false if a later call for the same versions could give another result.
func (h *Handler) verify(original *file, coding compression.Coding, sibling state) (matches, isFinal bool) {
	if sibling.isDir() {
		return false, true
	}
	p := filePair{original.version, sibling, coding, h.memory.isQuiet(original.version) && h.memory.isQuiet(sibling)}
	matches, isKnown := h.options.Verifier.verdict(p, func() (bool, error) { return h.compare(original.name, p) })
	if isKnown && !matches {
		h.report(original.name+extensions[coding], errOtherContent)
	}
	return matches, isKnown && p.isQuiet
}

// verdict returns the result for p, and whether there is one in time. It calls compare in a goroutine, unless the result
// is known or pending.
func (v *Verifier) verdict(p filePair, compare func() (bool, error)) (matches, isKnown bool) {
	v.mu.Lock()
	if v.verdicts == nil {
		v.seed, v.verdicts, v.pending = maphash.MakeSeed(), make(map[uint64]bool), make(map[uint64]*comparison)
	}
	key := maphash.Comparable(v.seed, p)
	matches, isKnown = v.verdicts[key]
	c := v.pending[key]
	if !isKnown && c == nil && len(v.pending) < maxComparisons {
		c = &comparison{deadline: time.Now().Add(maxVerifyWait), done: make(chan struct{})}
		v.pending[key] = c
		go v.run(key, c, p.original.size, compare)
	}
	v.mu.Unlock()
	if c == nil {
		return matches, isKnown
	}
	select {
	case <-c.done:
		return c.matches, c.err == nil
	case <-time.After(time.Until(c.deadline)):
		return false, false
	}
}

// run performs the comparison c for an original of the given size in bytes, and stores its result under key.
func (v *Verifier) run(key uint64, c *comparison, size int64, compare func() (bool, error)) {
	defer close(c.done)
	class := &v.small
	if size > maxSummed {
		class = &v.large
	}
	class.Lock()
	c.matches, c.err = compare()
	class.Unlock()

	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.pending, key)
	if c.err != nil {
		return
	}
	if len(v.verdicts) >= maxVerdicts {
		for random := range v.verdicts {
			delete(v.verdicts, random)
			break
		}
	}
	v.verdicts[key] = c.matches
}

var (
	errOtherContent = errors.New("it does not decompress to the content of its original")
	errChanged      = errors.New("the file has changed")
)

// compare reports whether the sibling of the named file decompresses to the content of that file. It returns an error
// if they cannot be read, or are not the versions of p.
func (h *Handler) compare(name string, p filePair) (matches bool, err error) {
	siblingName := name + extensions[p.coding]
	// No encoder doubles its input. A file that does is padded, and could take long to yield nothing.
	const maxHeaderBytes = 128 << 10
	if p.sibling.size <= 2*p.original.size+maxHeaderBytes {
		err = h.withVersion(name, p.original, func(original io.Reader) error {
			return h.withVersion(siblingName, p.sibling, func(sibling io.Reader) (err error) {
				matches, err = decompressesTo(p.coding, sibling, original)
				return err
			})
		})
	}
	if err != nil {
		return false, err
	}
	if log := h.options.Logger; !matches && p.isQuiet && log != nil { // During a deploy, the two may differ for a moment.
		remedy := "rebuild or delete it"
		if p.coding == compression.Zstd {
			remedy += "; browsers cannot decompress a window above 8 MiB, as zstd --long writes"
		}
		log.Warn("precompressed file ignored", "file", filepath.Join(h.dir, siblingName), "reason", errOtherContent.Error(), "remedy", remedy)
	}
	return matches, nil
}

// withVersion calls read with the content of the named file. It returns an error unless the file is the given version
// from before that call until after it.
func (h *Handler) withVersion(name string, version state, read func(io.Reader) error) error {
	f, before, err := h.openFile(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if before != version {
		return errChanged
	}
	if err := read(io.LimitReader(f, version.size)); err != nil {
		return err
	}
	after, err := stateIn(f)
	if err == nil && after != version {
		return errChanged
	}
	return err
}

// decompressesTo reports whether compressed is valid in the coding and has the content of original. It stops at the
// first difference, so a decompression bomb costs no more than the original's size. The error is that of a file.
func decompressesTo(coding compression.Coding, compressed, original io.Reader) (bool, error) {
	defer func() { _ = recover() }() // A file that makes a decoder panic is invalid, and must not end the process.
	decoder, err := newDecoder(coding, compressed)
	if err == nil {
		defer decoder.Close()
		err = compareStreams(decoder, original)
	}
	if _, isUnreadable := errors.AsType[*fs.PathError](err); isUnreadable {
		return false, err
	}
	return err == nil, nil
}

func newDecoder(coding compression.Coding, r io.Reader) (io.ReadCloser, error) {
	switch coding {
	case compression.Gzip:
		return gzip.NewReader(r)
	case compression.Zstd:
		d, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxZstdWindow))
		if err != nil {
			return nil, err
		}
		return d.IOReadCloser(), nil
	}
	return io.NopCloser(brotli.NewReader(r)), nil
}

// compareStreams returns nil if got and want have the same bytes, and both end without an error.
func compareStreams(got, want io.Reader) error {
	buffer := buffers.Get(maxWhole)
	defer buffers.Put(buffer)
	gotBytes, wantBytes := buffer.B[:maxWhole/2], buffer.B[maxWhole/2:maxWhole]
	for {
		n, gotErr := got.Read(gotBytes)
		if _, err := io.ReadFull(want, wantBytes[:n]); err != nil {
			return err
		}
		switch {
		case !bytes.Equal(gotBytes[:n], wantBytes[:n]):
			return errOtherContent
		case errors.Is(gotErr, io.EOF):
			return expectEOF(want)
		case gotErr != nil:
			return gotErr
		}
	}
}

func expectEOF(r io.Reader) error {
	switch _, err := io.ReadFull(r, make([]byte, 1)); {
	case errors.Is(err, io.EOF):
		return nil
	case err != nil:
		return err
	}
	return errOtherContent
}
