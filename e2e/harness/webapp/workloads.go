//go:build linux

package webapp

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"sync"
	"time"
)

// A Workload is one conversation on a slow path. The client may upload first, and then the backend sends its pieces: messages
// on a WebSocket, or parts of a streamed response. The exported fields are what a client needs to know.
type Workload struct {
	Name        string
	IsSocket    bool
	Pieces      int
	UploadBytes int  // of [noise]
	Rotates     bool // the cookies change every few seconds: the login by a response, and another by a script
	Repeats     bool // a standard client then requests the same URL, which a cache may have kept; that is not timed

	pieces     func() [][]byte
	pause      time.Duration // between two pieces
	compresses bool          // the backend does, if the client offers it
}

const (
	megabyte  = 1_000_000
	longPause = time.Minute

	// thinkTime lets a client begin to acknowledge a response before most of it is sent.
	thinkTime = 3 * time.Second

	// rotationInterval is the time between two changes of the cookies.
	rotationInterval = 5 * time.Second
)

var (
	firstLine = []byte(`{"state":"working"}` + "\n")
	lastLine  = []byte(`{"state":"done"}` + "\n")

	incompressible = sync.OnceValue(func() [][]byte { return [][]byte{noise(megabyte)} })
	snapshot       = sync.OnceValue(func() [][]byte { return [][]byte{records(megabyte * 12 / 10)} })
	export         = sync.OnceValue(func() [][]byte { return [][]byte{firstLine, records(megabyte)} })
	report         = sync.OnceValue(func() [][]byte { return [][]byte{firstLine, records(megabyte / 10)} })
)

func reply() [][]byte    { return [][]byte{lastLine} }
func progress() [][]byte { return [][]byte{firstLine, lastLine} }

// The workloads.
var (
	SocketDownload = Workload{Name: "socket-download", IsSocket: true, Pieces: 1, pieces: incompressible}
	SocketSnapshot = Workload{Name: "socket-snapshot", IsSocket: true, Pieces: 1, pieces: snapshot, compresses: true}
	SocketUpload   = Workload{Name: "socket-upload", IsSocket: true, Pieces: 1, pieces: reply, UploadBytes: megabyte}
	SocketPause    = Workload{Name: "socket-pause", IsSocket: true, Pieces: 2, pieces: progress, pause: longPause, Rotates: true}

	StreamDownload = Workload{Name: "stream-download", pieces: export, pause: thinkTime}
	StreamRotation = Workload{Name: "stream-rotation", pieces: export, pause: thinkTime, Rotates: true}
	StreamUpload   = Workload{Name: "stream-upload", pieces: progress, UploadBytes: megabyte}
	StreamPause    = Workload{Name: "stream-pause", pieces: progress, pause: longPause, Rotates: true}
	StreamTwice    = Workload{Name: "stream-twice", pieces: report, pause: thinkTime, Repeats: true}
	GzipTwice      = Workload{Name: "gzip-twice", pieces: report, pause: thinkTime, Repeats: true, compresses: true}

	workloads = []Workload{
		SocketDownload, SocketSnapshot, SocketUpload, SocketPause,
		StreamDownload, StreamRotation, StreamUpload, StreamPause, StreamTwice, GzipTwice,
	}
)

// Want returns the "body" of an [Outcome] in which the client has received everything.
func (w Workload) Want() string { return digest(w.pieces()...) }

// Duration returns about how long the workload takes without compression.
func (w Workload) Duration(rate Rate) time.Duration {
	pieces := w.pieces()
	total := rate.timeFor(w.UploadBytes) - w.pause
	for _, piece := range pieces {
		total += w.pause + rate.timeFor(len(piece))
	}
	return total
}

// path is below /api/rooms for WebSockets, where [SocketProxy] has its service.
func (w Workload) path() string {
	if w.IsSocket {
		return "/api/rooms/" + w.Name
	}
	return "/api/feeds/" + w.Name
}

func digest(pieces ...[]byte) string {
	hash, n := sha256.New(), 0
	for _, piece := range pieces {
		hash.Write(piece)
		n += len(piece)
	}
	return fmt.Sprintf("%d bytes, SHA-256 %x", n, hash.Sum(nil))
}

// noise returns bytes that do not compress. e2e/node/paths/client.js generates the same.
func noise(n int) []byte {
	data, state := make([]byte, n), uint32(1)
	for i := range data {
		state = state*1664525 + 1013904223
		data[i] = byte(state >> 24)
	}
	return data
}

// records returns at least n bytes of NDJSON, which compress to about a tenth.
func records(n int) (data []byte) {
	const format = `{"id":%d,"key":%q,"kind":"order","state":"shipped","currency":"EUR","customer":{"name":"Zoë","role":"reader"}}` + "\n"
	for id, keys := 0, noise(n); len(data) < n; id++ {
		data = fmt.Appendf(data, format, id, base64.StdEncoding.EncodeToString(keys[6*id:][:6]))
	}
	return data
}
