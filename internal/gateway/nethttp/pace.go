package nethttp

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"

	"golang.org/x/time/rate"
)

// Unpaced is the rate of sockets without one.
const Unpaced = -1

// A pacedWriter writes an answer no faster than tcp.maximum.outbound.rate
// allows. The goroutine of the request waits; on event loops it is the kernel
// that does ([Pace]).
type pacedWriter struct {
	http.ResponseWriter
	bucket bucket
}

func newPacedWriter(ctx context.Context, rw http.ResponseWriter, bytesPerSecond int64) *pacedWriter {
	return &pacedWriter{rw, newBucket(ctx, bytesPerSecond)}
}

// Write implements [http.ResponseWriter].
func (w *pacedWriter) Write(p []byte) (int, error) { return w.bucket.write(p, w.ResponseWriter.Write) }

// ReadFrom implements [io.ReaderFrom], so that a file can be recalled.
func (w *pacedWriter) ReadFrom(r io.Reader) (int64, error) {
	q, _ := w.bucket.ctx.Value(requestKey{}).(*Request)
	if f, part := fileOf(r); f != nil && q != nil {
		return q.sendFile(f, part.N, &w.bucket)
	}
	return io.Copy(struct{ io.Writer }{w}, r)
}

// Unwrap is for [http.ResponseController].
func (w *pacedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// Hijack implements [http.Hijacker]: a tunnel keeps the pace.
func (w *pacedWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, b, err := http.NewResponseController(w.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	w.bucket.ctx = context.Background()
	p := &pacedConn{c, w.bucket}
	b.Writer.Reset(p)
	return p, b, nil
}

type pacedConn struct {
	net.Conn
	bucket bucket
}

// Write implements [net.Conn].
func (c *pacedConn) Write(p []byte) (int, error) { return c.bucket.write(p, c.Conn.Write) }

// A bucket lets a writer have its rate, with pauses of a twentieth of a second.
type bucket struct {
	ctx   context.Context
	limit *rate.Limiter
}

func newBucket(ctx context.Context, bytesPerSecond int64) bucket {
	return bucket{ctx, rate.NewLimiter(rate.Limit(bytesPerSecond), max(int(bytesPerSecond/20), 1))}
}

// take waits until some of n bytes may be written, and returns how many.
func (b *bucket) take(n int64) (int64, error) {
	n = min(int64(b.limit.Burst()), n)
	return n, b.limit.WaitN(b.ctx, int(n))
}

func (b *bucket) write(p []byte, write func([]byte) (int, error)) (n int, err error) {
	for {
		size, err := b.take(int64(len(p)))
		if err != nil {
			return n, err
		}
		m, err := write(p[:size])
		n, p = n+m, p[m:]
		if err != nil || len(p) == 0 {
			return n, err
		}
	}
}

// Limited is a rate in bytes per second, 0 for none: 2³²-1 and above is no
// limit (config.md §4).
func Limited(rate int64) int64 {
	if rate >= 1<<32-1 {
		return 0
	}
	return rate
}
