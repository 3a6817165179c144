package httpadapter

import (
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/download"
)

// bufferBytes is how much of a response is collected before it goes to the loop, and how much of a request body before
// the client is paused.
const bufferBytes = 64 << 10

// A responseWriter is the [http.ResponseWriter] of a call. It belongs to the handler's goroutine.
type responseWriter struct {
	call    *call
	header  http.Header
	isHead  bool
	duplex  bool
	status  int   // 0 until WriteHeader
	length  int64 // Content-Length at the time of WriteHeader; -1 if not set
	written int64 // bytes of the body so far
	next    part  // output not yet passed to the loop
	err     error // once set, all further writes fail with it
}

// Header implements [http.ResponseWriter].
func (w *responseWriter) Header() http.Header { return w.header }

// WriteHeader implements [http.ResponseWriter]. The loop, not the handler, writes Date and the framing headers.
func (w *responseWriter) WriteHeader(status int) {
	if w.status != 0 || status < http.StatusOK {
		return
	}
	w.status, w.length = status, -1
	if n, err := strconv.ParseInt(w.header.Get("Content-Length"), 10, 64); err == nil {
		w.length = n
	}
	h := &head{status: status, length: w.length, isHead: w.isHead, duplex: w.duplex}
	for name, values := range w.header {
		if name == "Date" || name == "Content-Length" || name == "Transfer-Encoding" {
			continue
		}
		for _, value := range values {
			h.fields = append(h.fields, http1.Field{Name: []byte(http1.Spelling(name)), Value: []byte(value)})
		}
	}
	w.next.head = h
}

// Fail is like [http.Error], but marks the error as the gateway's own, so that a configured error page may replace the
// body.
func Fail(w http.ResponseWriter, status int) {
	http.Error(w, http.StatusText(status), status)
	if own, ok := w.(*responseWriter); ok && own.next.head != nil {
		own.next.head.isFailure = true
	}
}

// Write implements [http.ResponseWriter]. It blocks only if the buffer is already full, so a handler that writes its
// whole body in one call never waits for the client.
func (w *responseWriter) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if len(w.next.data) >= bufferBytes {
		w.Flush()
	}
	switch {
	case w.err != nil:
		return 0, w.err
	case w.length >= 0 && w.written+int64(len(p)) > w.length:
		return 0, http.ErrContentLength
	}
	w.next.data = append(w.next.data, p...)
	w.written += int64(len(p))
	return len(p), nil
}

// ReadFrom implements [io.ReaderFrom]. If a long body comes from a file, the loop sends it, so that the handler can
// return and the download survives a binary upgrade.
func (w *responseWriter) ReadFrom(r io.Reader) (int64, error) {
	w.WriteHeader(http.StatusOK)
	limited, _ := r.(*io.LimitedReader)
	var f *os.File
	if limited != nil {
		f, _ = limited.R.(*os.File)
	}
	if f == nil || w.written > 0 || limited.N != w.length || w.isHead || w.err != nil {
		return io.Copy(struct{ io.Writer }{w}, r)
	}
	if limited.N <= bufferBytes {
		data := make([]byte, limited.N)
		n, err := io.ReadFull(limited, data)
		w.next.data, w.written = data[:n], int64(n)
		return w.written, err
	}
	offset, err := f.Seek(0, io.SeekCurrent)
	if err == nil {
		w.next.file, err = download.New(f, offset, limited.N)
	}
	if err != nil {
		return 0, err
	}
	w.written = w.length
	return limited.N, nil
}

// Flush implements [http.Flusher].
func (w *responseWriter) Flush() { _ = w.FlushError() } // the next Write returns the error

// FlushError is for [http.ResponseController]. It returns when the client has room for more.
func (w *responseWriter) FlushError() error {
	w.WriteHeader(http.StatusOK)
	if w.err != nil || w.next.file != nil {
		return w.err
	}
	buffer := w.next.data[:0]
	if w.handOver(endNotYet) {
		select {
		case <-w.call.written:
			w.next.data = buffer
			return nil
		case <-w.call.done:
		}
	}
	w.err = net.ErrClosed
	return w.err
}

// EnableFullDuplex is for [http.ResponseController]. It must be called before WriteHeader.
func (w *responseWriter) EnableFullDuplex() error {
	w.duplex = true
	return nil
}

// SetReadDeadline is for [http.ResponseController].
func (w *responseWriter) SetReadDeadline(t time.Time) error {
	if b := w.call.body; b != nil {
		b.setDeadline(t)
	}
	return nil
}

// finish gives the loop the rest of the response after the handler has returned, or has panicked.
func (w *responseWriter) finish(panicked bool) {
	if !panicked {
		w.WriteHeader(http.StatusOK)
	}
	switch {
	case panicked, w.written < w.length && !w.isHead && w.status != http.StatusNotModified:
		w.next.discard()
		w.next.file = nil
		w.handOver(endAborted)
	case w.next.file != nil:
		w.handOver(endFile)
	default:
		w.handOver(endComplete)
	}
}

// handOver posts the buffered part of the response to the loop. It reports false if the loop has stopped.
func (w *responseWriter) handOver(end ending) bool {
	p := w.next
	p.end, w.next = end, part{}
	if _, typed := w.header["Content-Type"]; !typed && p.head != nil && len(p.data) > 0 {
		p.head.fields = append(p.head.fields, http1.Field{Name: []byte("Content-Type"), Value: []byte(http.DetectContentType(p.data))})
	}
	if b := w.call.body; b != nil && p.head != nil && !w.duplex && end != endAborted {
		b.skip()
	}
	posted := w.call.loop.Post(func() { w.call.send(&p) })
	if !posted {
		p.discard()
	}
	return posted
}
