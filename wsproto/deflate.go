package wsproto

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"

	"github.com/klauspost/compress/flate"

	"github.com/kzfast/kzfast/internal/util/checked"
)

// flushTail ends every compressed message on the way through flate and is not
// sent (RFC 7692 §7.2.1).
const flushTail = "\x00\x00\xff\xff"

// Deflate appends the compressed payload of a message (RFC 7692 §7.2.1) without
// context takeover. The result stands in one frame with RSV1, or is cut into
// several of which only the first has it. It is safe for any goroutine.
func Deflate(dst, src []byte) []byte {
	dst = DeflatePart(dst, src)
	return dst[:len(dst)-len(flushTail)]
}

// DeflatePart is Deflate for a part of a message behind which another one follows. Parts need nothing of each other.
func DeflatePart(dst, src []byte) []byte {
	if checked.Enabled {
		checked.Inspect(src)
	}
	d := deflaters.Get().(*deflater)
	d.out = dst
	d.w.Reset(d)
	// Writes go to memory: there is nothing that could fail.
	_, _ = d.w.Write(src)
	_ = d.w.Flush()
	dst, d.out = d.out, nil
	deflaters.Put(d)
	return dst
}

// A deflater is a flate writer and where it writes to. One takes some hundred
// KiB, so a pool keeps about one for each loop that compresses.
type deflater struct {
	w   *flate.Writer
	out []byte
}

func (d *deflater) Write(p []byte) (int, error) {
	d.out = append(d.out, p...)
	return len(p), nil
}

var deflaters = sync.Pool{New: func() any {
	w, err := flate.NewWriter(nil, flate.BestSpeed)
	if err != nil {
		panic(err)
	}
	return &deflater{w: w}
}}

// A message may inflate to inflateRatio times its compressed size, and to
// inflateFree bytes in any case.
const (
	inflateRatio = 256
	inflateFree  = 1 << 20
)

// Inflate appends the content of a compressed message, whose payload over all
// its frames is src, without context takeover. maxOut limits the content as
// [Limits].MaxMessage does. err is a *CloseError: 1009 as soon as the next byte
// would pass maxOut or the ratio, 1007 for anything that is not deflate. dst
// grows with the content, never to what a header claims. Text is still to be
// checked. It is safe for any goroutine.
func Inflate(dst, src []byte, maxOut int64) ([]byte, error) {
	return InflateGrowing(dst, src, maxOut, slices.Grow, nil)
}

// InflateGrowing is [Inflate] for a caller who pools its memory or shares its goroutine. grow is called with the content
// so far whenever that fills its capacity, and does what [slices.Grow] does.
func InflateGrowing(dst, src []byte, maxOut int64, grow func(b []byte, n int) []byte, pause Pause) ([]byte, error) {
	limit := inflateLimit(len(src), maxOut)
	in := inflaters.Get().(*inflater)
	in.buf = append(append(in.buf[:0], src...), inflateTail...)
	in.src.Reset(in.buf)
	out, err := in.inflate(dst, in.source(pause), int(limit), grow)
	in.paced.Reset(nil)
	in.pacer.pause = nil
	if cap(in.buf) > keepBuffer {
		in.buf = nil
	}
	in.src.Reset(nil)
	inflaters.Put(in)
	if err != nil {
		return dst, err
	}
	return out, nil
}

// inflateLimit is how many bytes may be in a compressed message of n bytes.
func inflateLimit(n int, maxOut int64) int64 {
	limit := (&Limits{MaxMessage: maxOut}).maxMessage(false)
	return min(limit, max(inflateFree, int64(n)*inflateRatio), math.MaxInt/2)
}

// An inflater is a flate reader and what it reads: a message, the tail that was
// not sent, and a final block so that flate ends. It is a copy because flate is
// fastest on a bytes.Reader, of which it takes no byte more than it needs.
type inflater struct {
	r     io.ReadCloser
	src   bytes.Reader
	paced *bufio.Reader // reads src in slices, for a caller with a Pause
	pacer pacedReader
	buf   []byte
	extra [1]byte // for the byte that would pass the limit
}

const (
	inflateTail = flushTail + "\x01\x00\x00\xff\xff"
	keepBuffer  = 1 << 20 // bytes an idle inflater may hold, until the collector empties the pool
)

var inflaters = sync.Pool{New: func() any {
	return &inflater{r: flate.NewReader(bytes.NewReader(nil)), paced: bufio.NewReaderSize(nil, PaceBytes)}
}}

// source returns what flate is to read.
func (in *inflater) source(pause Pause) io.Reader {
	if pause == nil {
		return &in.src
	}
	in.pacer = pacedReader{&in.src, pause}
	in.paced.Reset(&in.pacer)
	return in.paced
}

// maxStreams bounds how often a message may end a deflate stream and begin
// another behind it, which RFC 7692 §7.2.3.5 allows once.
const maxStreams = 4

var errStreams = errors.New("message of many deflate streams")

const window = 32 << 10

func (in *inflater) inflate(dst []byte, src io.Reader, limit int, grow func([]byte, int) []byte) ([]byte, error) {
	base := len(dst)
	for range maxStreams {
		dict := dst[max(base, len(dst)-window):]
		if err := in.r.(flate.Resetter).Reset(src, dict); err != nil {
			return dst, &CloseError{CodeInvalidPayload, err}
		}
		var err error
		if dst, err = in.stream(dst, base, base+limit, grow); err != nil {
			return dst, err
		}
		if in.src.Len()+in.paced.Buffered() <= len(inflateTail) {
			return dst, nil
		}
	}
	return dst, &CloseError{CodeInvalidPayload, errStreams}
}

// stream inflates up to a final block, and to no more than end bytes in dst.
func (in *inflater) stream(dst []byte, base, end int, grow func([]byte, int) []byte) ([]byte, error) {
	for {
		room := dst[len(dst):min(cap(dst), end)]
		switch {
		case len(dst) == end:
			room = in.extra[:]
		case len(room) == 0:
			dst = grow(dst, min(end-len(dst), max(len(dst), 3*len(in.buf), 512)))
			continue
		}
		n, err := in.r.Read(room)
		if n > 0 && len(dst) == end {
			return dst, errInflatesBeyond(len(in.buf)-len(inflateTail), int64(end-base))
		}
		dst = dst[:len(dst)+n]
		if err == io.EOF {
			return dst, nil
		}
		if err != nil {
			return dst, &CloseError{CodeInvalidPayload, fmt.Errorf("inflate: %w", err)}
		}
	}
}
