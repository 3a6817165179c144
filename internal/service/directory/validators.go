package directory

import (
	"encoding/binary"
	"encoding/hex"
	"hash/fnv"
	"io"
	"os"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// Reproducible builds give every version of a file the same modification time, so size and time do not identify a
// version. Inode and ctime would, but they differ between cluster members. The ETag therefore includes a checksum of
// the content.

// maxSummed is the size in bytes of the largest file whose checksum covers all of it. That of a larger one covers both
// ends.
const maxSummed = 16 << 20

// entityTag returns the weak ETag of f. It is the same on all members that serve copies of one tree (protocol.md §8.1).
func (f *file) entityTag() []byte {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:8], uint64(f.size))
	binary.BigEndian.PutUint64(b[8:], uint64(f.mtime.UnixNano()))
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(f.name)) // Writing to a hash never fails.
	_, _ = hash.Write(b[:])
	tag := append(make([]byte, 0, len(`W/""`)+16), `W/"`...)
	return append(hex.AppendEncode(tag, binary.BigEndian.AppendUint64(b[:0], hash.Sum64()^f.sum)), '"')
}

var weakPrefix = []byte("W/")

func isStrong(tag []byte) bool { return len(tag) > 0 && tag[0] == '"' }

// isPlaceholder reports whether t is a time that tools put in place of the real one: 1970 for Nix, 1980 for buildpacks,
// 1985 for npm, and the first second of 2000 for Bazel. From such a Last-Modified, a browser would infer years of
// freshness.
func isPlaceholder(t time.Time) bool {
	const year1986, year2000 = 504921600, 946684800
	return t.Unix() < year1986 || t.Unix() == year2000
}

// needsSum reports whether the ETag of f includes a checksum. It is false for large, incompressible files whose
// modification time has a fractional second, and so comes from a real clock.
func (f *file) needsSum() bool {
	return f.size <= maxWhole || f.mtime.Nanosecond() == 0 || compression.IsCompressible(f.media)
}

// A knownSum is the checksum of one version of a file.
type knownSum struct {
	version state
	sum     uint64
	at      time.Time
}

// sumLifetime returns how long the cached checksum of an unchanged file is trusted. It is long for large media files:
// only their ETag depends on it, and each range request of a player must not reread the whole file.
func (f *file) sumLifetime() time.Duration {
	if f.isLarge() && !compression.IsCompressible(f.media) {
		return time.Hour
	}
	return maxAge
}

// checksum returns the checksum of opened, which f describes. m may be nil.
func (m *Memory) checksum(f *file, opened *os.File) uint64 {
	switch {
	case !f.needsSum():
		return 0
	case m == nil || f.size <= maxWhole || !m.isQuiet(f.version):
		return readSum(opened, f.size)
	}
	place := &m.sums[f.version.inode%uint64(len(m.sums))]
	known := place.Load()
	if known == nil || known.version != f.version || time.Since(known.at) > f.sumLifetime() {
		known = &knownSum{at: time.Now(), version: f.version, sum: readSum(opened, f.size)}
		place.Store(known)
	}
	return known.sum
}

func readSum(opened *os.File, size int64) uint64 {
	var content io.Reader = io.NewSectionReader(opened, 0, size)
	if size > maxSummed {
		content = io.MultiReader(io.NewSectionReader(opened, 0, maxWhole), io.NewSectionReader(opened, size-maxWhole, maxWhole))
	}
	hash, buffer := xxhash.New(), buffers.Get(maxWhole)
	defer buffers.Put(buffer)
	_, _ = io.CopyBuffer(hash, content, buffer.B[:maxWhole]) // Sending the response will hit the same error.
	return hash.Sum64()
}
