//go:build linux

package webapp

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsflate"
)

const renewPath = "/api/renew"

// workloadBackend serves the workloads, and the page that runs them with the kzfast.js at library.
func workloadBackend(library string) http.Handler {
	mux := http.NewServeMux()
	for _, w := range workloads {
		if w.IsSocket {
			mux.HandleFunc(w.path(), w.serveSocket)
		} else {
			mux.HandleFunc(w.path(), w.serveStream)
		}
	}
	mux.HandleFunc("POST "+renewPath, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Set-Cookie", "session="+rand.Text()+"; Path=/; HttpOnly")
	})
	mux.HandleFunc("/api/kzfast.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, library) })
	mux.Handle("/api/", http.StripPrefix("/api", http.FileServer(http.Dir("node/paths"))))
	return mux
}

// play sends the pieces with their pauses.
func (w Workload) play(ctx context.Context, send func([]byte)) {
	for i, piece := range w.pieces() {
		if i > 0 && !sleep(ctx, w.pause) {
			return
		}
		send(piece)
	}
}

// sleep reports false if ctx has ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// upload returns what the client sends first.
func (w Workload) upload() []byte { return incompressible()[0][:w.UploadBytes] }

func (w Workload) serveStream(rw http.ResponseWriter, r *http.Request) {
	if body, _ := io.ReadAll(r.Body); !bytes.Equal(body, w.upload()) {
		http.Error(rw, "the upload has changed", http.StatusBadRequest)
		return
	}
	rw.Header().Set("Content-Type", ndjson)
	out := flusher{rw}
	if !w.compresses || !strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.play(r.Context(), func(piece []byte) { out.Write(piece) })
		return
	}
	rw.Header().Set("Content-Encoding", "gzip")
	rw.Header().Set("Vary", "Accept-Encoding")
	z := gzip.NewWriter(out)
	defer z.Close()
	w.play(r.Context(), func(piece []byte) {
		z.Write(piece)
		z.Flush()
	})
}

func (w Workload) serveSocket(rw http.ResponseWriter, r *http.Request) {
	var upgrader ws.HTTPUpgrader
	extension := wsflate.Extension{Parameters: wsflate.DefaultParameters}
	if w.compresses {
		upgrader.Negotiate = extension.Negotiate
	}
	conn, _, _, err := upgrader.Upgrade(r, rw)
	if err != nil {
		return
	}
	defer conn.Close()
	s := &plainSocket{conn: conn}
	if w.UploadBytes > 0 {
		if message, _ := s.receive(); !bytes.Equal(message, w.upload()) {
			return
		}
	}
	if _, compresses := extension.Accepted(); compresses {
		frame := ws.NewBinaryFrame(deflatedSnapshot())
		frame.Header.Rsv = ws.Rsv(true, false, false)
		go s.write(frame)
	} else {
		go w.play(r.Context(), func(piece []byte) { s.send(piece) })
	}
	for err == nil {
		_, err = s.receive()
	}
}

// A plainSocket is an end of a WebSocket that knows nothing of kzfast. It answers pings, and has no timeouts.
type plainSocket struct {
	conn     net.Conn
	isClient bool
}

// deflateTail is what permessage-deflate removes from the end of a message (RFC 7692 §7.2.1).
const deflateTail = "\x00\x00\xff\xff"

// deflatedSnapshot is the only message that the backend compresses.
var deflatedSnapshot = sync.OnceValue(func() []byte { return deflate(snapshot()[0]) })

func deflate(message []byte) []byte {
	var out bytes.Buffer
	z, _ := flate.NewWriter(&out, flate.DefaultCompression)
	z.Write(message)
	z.Flush()
	return bytes.TrimSuffix(out.Bytes(), []byte(deflateTail))
}

func (s *plainSocket) send(message []byte) error { return s.write(ws.NewBinaryFrame(message)) }

// write is safe for any goroutine, because a frame is a single Write.
func (s *plainSocket) write(frame ws.Frame) error {
	if s.isClient {
		frame = ws.MaskFrame(frame)
	}
	_, err := s.conn.Write(ws.MustCompileFrame(frame))
	return err
}

func (s *plainSocket) receive() (message []byte, err error) {
	for isCompressed := false; ; {
		header, err := ws.ReadHeader(s.conn)
		if err != nil {
			return nil, err
		}
		frame := ws.Frame{Header: header, Payload: make([]byte, header.Length)}
		if _, err := io.ReadFull(s.conn, frame.Payload); err != nil {
			return nil, err
		}
		if frame.Header.Masked {
			frame = ws.UnmaskFrameInPlace(frame)
		}
		switch frame.Header.OpCode {
		case ws.OpClose:
			s.write(ws.NewCloseFrame(frame.Payload))
			return nil, errors.New(describeClose(frame.Payload))
		case ws.OpPing:
			s.write(ws.NewPongFrame(frame.Payload))
		case ws.OpPong:
		default:
			message, isCompressed = append(message, frame.Payload...), isCompressed || frame.Header.Rsv1()
			if frame.Header.Fin && isCompressed {
				const finalBlock = "\x01" + deflateTail
				return io.ReadAll(flate.NewReader(bytes.NewReader(append(message, deflateTail+finalBlock...))))
			}
			if frame.Header.Fin {
				return message, nil
			}
		}
	}
}
