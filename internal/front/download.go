package front

import (
	"os"

	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/session"
)

func init() { columns.Register("download", new(KeptDownload)) }

// A Download is a response with a file that net/http gives back to a loop before it is complete. No snapshot can hold a
// connection that net/http has.
type Download struct {
	Conn         *LentConn
	Route        *Route
	File         *os.File // which the loop closes
	Offset, Left int64    // of what is still to be sent, in bytes
	Close        bool     // the connection ends with the response
	ID           uint32   // of the session
	Served       Served   // the request so far
}

// Pipelined returns what the client has sent behind its request.
func (d *Download) Pipelined() []byte { return d.Conn.in }

// OpenDownload is [Worker.Open] for the connection of d.
func (w *Worker) OpenDownload(t session.Transport, d *Download) session.Handler {
	d.Conn.releaseClaim() // the visit counts instead
	s := &d.Served
	k := KeptVisit{Status: s.Status, Request: KeptRequest{
		Close: d.Close, Carrier: session.Requests, Took: s.Duration, Recorded: true, Method: s.Method, Path: s.Path, Agent: s.Agent,
	}}
	about := session.Kept{Carrier: session.Requests, ID: d.ID, Age: s.Duration, User: s.User, Out: session.Volume{Bytes: uint64(s.Bytes)}}
	v := k.restore(w, t, d.Conn.port, &about, d.Route)
	v.visitor = startDownload(v, d.File, d.Offset, d.Left)
	return v.x
}

// A download is the [session.Visitor] that sends the rest of a file. It reads each piece in a goroutine, which may wait for
// the disk.
type download struct {
	visit        session.Visit // nil once the client has left
	file         *os.File
	offset, left int64
	reading      bool
	piece        []byte // belongs to the goroutine while reading
}

// downloadPiece is the most bytes that are read at once.
const downloadPiece = 64 << 10

func startDownload(v session.Visit, file *os.File, offset, left int64) *download {
	d := &download{visit: v, file: file, offset: offset, left: left}
	v.Worker().Loop.Post(d.Drained)
	return d
}

// Drained implements [session.Visitor]: it reads the next piece, or ends the response.
func (d *download) Drained() {
	v := d.visit
	switch {
	case v == nil || d.reading:
	case d.left == 0:
		d.Left()
		v.End()
	case v.Over():
		d.piece = nil // a slow client holds no more than its queue
	default:
		d.reading = true
		go d.read(v.Worker().Loop)
	}
}

func (d *download) read(loop session.Loop) {
	if d.piece == nil {
		d.piece = make([]byte, downloadPiece)
	}
	n, _ := d.file.ReadAt(d.piece[:min(d.left, downloadPiece)], d.offset) // the next read repeats an error
	loop.Post(func() { d.send(d.piece[:n]) })
}

func (d *download) send(p []byte) {
	v := d.visit
	d.reading = false
	switch {
	case v == nil:
	case len(p) == 0: // the file has shrunk, or cannot be read
		d.Left()
		v.Cut()
	default:
		d.offset, d.left = d.offset+int64(len(p)), d.left-int64(len(p))
		v.Write(p)
		d.Drained()
	}
}

// Content implements [session.Visitor]: the request has none.
func (d *download) Content([]byte, bool) {}

// Left implements [session.Visitor].
func (d *download) Left() {
	d.visit = nil
	_ = d.file.Close() // it was only read
}

// A KeptDownload is the snapshot of a download. The file stays open, so it may have been replaced or removed.
type KeptDownload struct {
	FD           int
	Offset, Left int64
}

// Keep implements [session.Keeper].
func (d *download) Keep(session.Passage) (any, bool) {
	return &KeptDownload{FD: int(d.file.Fd()), Offset: d.offset, Left: d.left}, true
}

// Files returns the descriptor that the new process inherits.
func (k *KeptDownload) Files() []int { return []int{k.FD} }

// Continue implements [session.KeptVisitor].
func (k *KeptDownload) Continue(v session.Visit, _ session.Site, _ session.Passage) session.Visitor {
	return startDownload(v, os.NewFile(uintptr(k.FD), "download"), k.Offset, k.Left)
}

func closeFiles(fds []int) {
	for _, fd := range fds {
		_ = os.NewFile(uintptr(fd), "unused").Close()
	}
}
