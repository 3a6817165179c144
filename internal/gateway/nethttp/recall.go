package nethttp

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/front"
)

// Files are sent by net/http for the sake of sendfile. Before an upgrade their connections are recalled to the event
// loops, whose snapshot they can enter.

// IsDownload reports whether net/http is sending a file in response to q. Requests.Mu is held.
func (q *Request) IsDownload() bool { return q.downloading }

// Recall interrupts a download, whose goroutine then gives the rest of it to attach. The connection must be one that can
// be attached after a write has timed out. Requests.Mu is held.
func (q *Request) Recall(attach func(*front.Download)) {
	if q.recall == nil {
		q.recall = attach
		_ = q.Conn().SetWriteDeadline(time.Now()) // if the connection is closed, the download ends anyway
	}
}

// Conn returns the connection of the request, as its loop has detached it.
func (q *Request) Conn() net.Conn { return lentOf(q.r).Conn }

// fileOf returns the file that r reads a part of, or nil.
func fileOf(r io.Reader) (*os.File, *io.LimitedReader) {
	part, ok := r.(*io.LimitedReader)
	if !ok {
		return nil, nil
	}
	f, _ := part.R.(*os.File)
	return f, part
}

// sendFile sends length bytes of f as the whole response body. pace is nil if there is no limit.
func (q *Request) sendFile(f *os.File, length int64, pace *bucket) (n int64, err error) {
	q.answers(http.StatusOK)
	start, err := f.Seek(0, io.SeekCurrent)
	if err == nil { // behind the head net/http buffers nothing of a file, so n is what the connection has taken
		err = http.NewResponseController(q.ResponseWriter).Flush()
	}
	if err != nil {
		return 0, err
	}
	q.setDownloading(q.r.ContentLength == 0)
	for n < length && err == nil {
		piece := length - n
		if pace != nil {
			piece, err = pace.take(piece)
		}
		if err == nil {
			piece, err = io.CopyN(q.ResponseWriter, f, piece)
			n += piece
			q.out.Add(uint64(piece))
		}
	}
	attach := q.setDownloading(false)
	if attach == nil || err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return n, err
	}
	d, err := q.giveUp(f, start+n, length-n)
	if err != nil {
		lentOf(q.r).Abort()
		return n, err
	}
	attach(d)
	return n, http.ErrHijacked
}

// setDownloading returns the function that Recall was given, or nil.
func (q *Request) setDownloading(downloading bool) func(*front.Download) {
	l := q.pages.Requests
	l.Mu.Lock()
	defer l.Mu.Unlock()
	if q.downloading = downloading; q.Killed {
		return nil
	}
	return q.recall
}

// giveUp takes the connection from net/http, and describes what is left of the response.
func (q *Request) giveUp(f *os.File, offset, left int64) (*front.Download, error) {
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0) // the handler closes f
	if err != nil {
		return nil, err
	}
	d := &front.Download{
		Conn: lentOf(q.r), Route: q.route, File: os.NewFile(uintptr(fd), f.Name()), Offset: offset, Left: left, ID: q.ID,
		Close:  q.r.Close || q.ResponseWriter.Header().Get("Connection") == "close",
		Served: q.served(time.Since(q.began)),
	}
	if _, _, err := http.NewResponseController(q.ResponseWriter).Hijack(); err != nil {
		return nil, errors.Join(err, d.File.Close())
	}
	q.recalled = true
	return d, nil
}
