// Package download sends a part of a file as the body of a response, from an event loop that never waits for the disk.
//
// A goroutine brings the next window of the file into the page cache. The loop then sends that window as fast as the
// client reads it: with sendfile on a plain connection, and through a buffer over TLS or HTTP/2. Where the page cache
// is no guarantee, as on a network file system, the goroutine reads every piece itself.
//
//	d, err := download.New(file, offset, length) // in the goroutine that has opened the file
//	v.Stream(length)                             // on the loop
//	d.Start(v)
//
// The downloads of a [Shared] file use each other's prefetches, so those of a popular one seldom need a goroutine.
package download

import (
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

const (
	// pieceBytes is the most that is read into a buffer at once.
	pieceBytes = 64 << 10
	// turnBytes is the most that is sent in one turn of the loop, so that a fast client does not hold up the others.
	turnBytes = 2 << 20
	// The prefetch window doubles while the client keeps up. A small window costs more goroutine switches (two per
	// window); a large one wastes more disk reads if the client disconnects.
	minWindow, maxWindow = 2 << 20, 16 << 20
	// windowLife is how long a prefetched window is assumed to stay in the page cache.
	windowLife = 2 * time.Second
)

// A Download is the [loophttp.RequestHandler] that sends the file. It owns a descriptor of the file until it ends.
type Download struct {
	loophttp.NopRequestHandler                         // a request body is dropped
	req                        loophttp.RequestContext // the request; nil before Start and once the response has ended
	file                       *os.File
	shared                     *Shared // nil unless the download comes from [Shared.Download]
	offset, left               int64   // the range of the file that remains to be sent
	busy                       bool    // a goroutine is reading, or the next turn is posted

	window        int64  // size of the next prefetch; 0 if the loop must not read the file
	cached        extent // the range that was prefetched last
	bounce        []byte // buffer for the goroutine's reads if window is 0
	lacksSendfile bool   // the connection does not support sendfile
}

// New prepares to send length bytes of f from offset. The caller still owns f. New may block on the disk.
func New(f *os.File, offset, length int64) (*Download, error) {
	own, err := duplicate(f)
	if err != nil {
		return nil, err
	}
	d := &Download{file: own, offset: offset, left: length, window: minWindow}
	d.prefetched(prefetchExtent(own, offset, min(length, d.window)))
	return d, nil
}

// Start takes over the request rc, whose response head has been written, and begins to send the body. It may complete
// the response before it returns.
func (d *Download) Start(rc loophttp.RequestContext) {
	d.req = rc
	rc.SetRequestHandler(d)
	d.Drained()
}

// Drained implements [loophttp.RequestHandler]: it sends what the client has room for.
func (d *Download) Drained() {
	rc := d.req
	for budget := int64(turnBytes); rc != nil && !d.busy; {
		room := min(int64(rc.Room()), d.left)
		switch {
		case d.left == 0:
			d.Disconnected()
			rc.End()
			return
		case room == 0:
			d.bounce = nil // free the read buffer while waiting for a slow client
			return
		case budget <= 0:
			d.yield()
		case d.window == 0:
			d.busy = true
			go d.read(rc.Worker().Loop, min(room, pieceBytes))
		case !d.isCached():
			d.busy = true
			go d.prefetch(rc.Worker().Loop)
		default:
			n, err := d.sendCached(min(room, d.cached.to-d.offset, budget))
			if err != nil {
				d.abort()
			}
			if n == 0 { // the socket is full or has failed: Drained or Disconnected will be called
				return
			}
			d.offset, d.left, budget = d.offset+n, d.left-n, budget-n
		}
	}
}

// isCached reports whether this download, or another of its file, has prefetched the next byte recently enough.
func (d *Download) isCached() bool {
	if d.cached.has(d.offset) {
		return true
	}
	if d.shared != nil {
		if e := d.shared.prefetched.Load(); e.has(d.offset) {
			d.cached = *e
			return true
		}
	}
	return false
}

// sendCached sends up to n bytes that are in the page cache.
func (d *Download) sendCached(n int64) (int64, error) {
	rc := d.req
	if !d.lacksSendfile {
		sent, err := rc.SendFile(int(d.file.Fd()), d.offset, int(n))
		if d.lacksSendfile = errors.Is(err, errors.ErrUnsupported); !d.lacksSendfile {
			return int64(sent), err
		}
	}
	w := rc.Worker()
	w.Out = slices.Grow(w.Out[:0], pieceBytes)[:min(n, pieceBytes)]
	read, err := d.file.ReadAt(w.Out, d.offset)
	if read == 0 {
		return 0, errors.Join(io.ErrUnexpectedEOF, err)
	}
	rc.Write(w.Out[:read])
	return int64(read), nil
}

// yield continues in the next turn of the loop.
func (d *Download) yield() {
	d.busy = true
	d.req.Worker().Loop.Post(d.resume)
}

func (d *Download) resume() {
	d.busy = false
	d.Drained()
}

// prefetch is the goroutine that brings the next window into the page cache.
func (d *Download) prefetch(loop session.Loop) {
	fetch := prefetchExtent
	if d.shared != nil {
		fetch = d.shared.prefetch
	}
	e := fetch(d.file, d.offset, min(d.left, d.window))
	loop.Post(func() {
		d.prefetched(e)
		d.resume()
	})
}

// prefetched records that e is in the page cache. If e is empty, the download falls back to plain reads, which report
// any error.
func (d *Download) prefetched(e extent) {
	switch {
	case e.from == e.to:
		d.window = 0
	case d.offset >= d.cached.to: // the client has used up the last window in time
		d.window = min(2*d.window, maxWindow)
	default:
		d.window = minWindow
	}
	d.cached = e
}

// read is the goroutine that reads the next n bytes for the loop.
func (d *Download) read(loop session.Loop, n int64) {
	if d.bounce == nil {
		d.bounce = make([]byte, pieceBytes)
	}
	read, _ := d.file.ReadAt(d.bounce[:n], d.offset) // an error recurs in the next read, which then returns 0 bytes
	loop.Post(func() {
		switch {
		case d.req == nil:
		case read == 0:
			d.abort()
		default:
			d.offset, d.left = d.offset+int64(read), d.left-int64(read)
			d.req.Write(d.bounce[:read])
			d.resume()
		}
	})
}

// abort aborts the response because the file has shrunk or cannot be read, so that the client sees that it is
// incomplete.
func (d *Download) abort() {
	rc := d.req
	d.Disconnected()
	rc.Cut()
}

// OutlastsHalfClose reports true, so the download continues after the client's FIN. A client that has really
// disconnected responds to the next write with a reset.
func (d *Download) OutlastsHalfClose() bool { return true }

// Disconnected implements [loophttp.RequestHandler]. It may also be called in place of Start.
func (d *Download) Disconnected() {
	d.req = nil
	_ = d.file.Close() // it was only read
}
