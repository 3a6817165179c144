//go:build linux

package soak

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A chaosFlow is one request, WebSocket or TCP connection. Client and backend share it, and find it by its id.
type chaosFlow struct {
	// Set before the client connects.
	id int
	chaosKind
	shape    chaosShape
	entry    *chaosGateway // that the client connects to
	relay    *chaosGateway // that a relayed client is served by
	behind   []string      // gateways and backends on the path behind entry
	security chaosSecurity
	identity chaosIdentity
	idleConn chaosConn // that it uses in place of a new connection, if not nil
	data     []byte
	pieces   []int // lengths of the writes or messages that carry data
	chunked  bool  // bodies have no Content-Length
	probe    bool  // finds out whether a route works, and may fail
	random   *rand.Rand
	pacer    *chaosPacer
	cues     map[int]<-chan struct{}            // by the index of the piece that waits for it
	tamper   func(piece []byte) ([]byte, error) // plants a fault in the middle piece that is sent

	// Written by the backend.
	arrivals     atomic.Int32
	backendFault atomic.Pointer[error]
	uploaded     chan error // result of an upload that the backend cannot answer

	// Written by the client.
	began, ended time.Time
	accepted     bool // the gateway has answered with success
	received     int  // verified bytes
	end          chaosEnd
	err          error
}

// A chaosShape is the size and pace of a flow.
type chaosShape struct {
	name         string
	pieces, size int           // their number, and the bytes of the largest
	pause        time.Duration // between two pieces
	readRate     int           // bytes a second at which the client reads; 0 is unlimited
	stall        time.Duration // for which the client stops reading, once
	fragmented   bool          // the client splits its messages and its writes
}

var (
	chaosBrief  = chaosShape{name: "brief", pieces: 2, size: 200}
	chaosSteady = chaosShape{name: "steady", pieces: 25, size: 3000, pause: 80 * time.Millisecond}
	chaosShapes = []chaosShape{
		chaosBrief,
		chaosSteady,
		{name: "fragmented", pieces: 15, size: 1000, pause: 80 * time.Millisecond, fragmented: true},
		{name: "quiet", pieces: 2, size: 100, pause: 4 * time.Second},
		{name: "large", pieces: 20, size: 120_000},
		{name: "slow", pieces: 60, size: 16_000, readRate: 200_000},
		{name: "stalling", pieces: 50, size: 16_000, stall: 6 * time.Second},
	}
	// chaosBulkShapes have about 4 MB, which is more than the buffers of the sockets on the way.
	chaosBulkShapes = []chaosShape{
		{name: "bulk", pieces: 30, size: 256 << 10},
		{name: "slow bulk", pieces: 30, size: 256 << 10, readRate: 3_000_000},
		{name: "stalling bulk", pieces: 30, size: 256 << 10, stall: 2 * time.Second},
	}
)

// chaosBytes are the bytes of all flows. Each flow has a part that begins where its seed says.
var chaosBytes = sync.OnceValue(func() []byte {
	b := make([]byte, 8<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
})

// newFlow plans a flow and records it.
func (c *chaosRun) newFlow(kind chaosKind, shape chaosShape, entry *chaosGateway, random *rand.Rand) *chaosFlow {
	f := &chaosFlow{chaosKind: kind, shape: shape, entry: entry, identity: chaosRegular, pacer: &c.pacer, chunked: random.IntN(3) > 0, uploaded: make(chan error, 1), began: time.Now()}
	f.random = rand.New(rand.NewPCG(random.Uint64(), 0))
	f.security = kind.securities[random.IntN(len(kind.securities))]
	size := 0
	for range shape.pieces {
		f.pieces = append(f.pieces, 1+random.IntN(shape.size))
		size += f.pieces[len(f.pieces)-1]
	}
	f.data = chaosBytes()[random.IntN(len(chaosBytes())-size):][:size]
	c.route(f)
	if len(f.data) > 128<<10 {
		f.traits |= isBacklogged
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	f.id = len(c.flows)
	c.flows = append(c.flows, f)
	return f
}

// chaosIDLength is the length of an id on the wire.
const chaosIDLength = 8

func (f *chaosFlow) wireID() []byte { return fmt.Appendf(nil, "%0*d", chaosIDLength, f.id) }

// flowByID finds the flow that a backend is asked for. An unknown id is a fault, and gives nil.
func (c *chaosRun) flowByID(text string) *chaosFlow {
	id, err := strconv.Atoi(text)
	c.mu.Lock()
	flows := c.flows
	c.mu.Unlock()
	if err != nil || id < 0 || id >= len(flows) {
		c.failf("%sa backend got %.40q, which no client has sent", integrity.MarkRead(err), text)
		return nil
	}
	c.sight(flows[id].identity.user, flows[id].String())
	return flows[id]
}

func (f *chaosFlow) String() string {
	return fmt.Sprintf("#%d %s (%s, %s, %d bytes) at %s %v", f.id, f.name, f.shape.name, f.security, len(f.data), f.entry.Name, f.behind)
}

// send writes the flow's data piece by piece, at its pace.
func (f *chaosFlow) send(w io.Writer) error {
	rest := f.data
	for i, n := range f.pieces {
		if i > 0 {
			time.Sleep(f.shape.pause)
		}
		if cue := f.cues[i]; cue != nil {
			<-cue
		}
		f.pacer.awaitTurn()
		piece := rest[:n]
		rest = rest[n:]
		if f.tamper != nil && i == len(f.pieces)/2 {
			var err error
			if piece, err = f.tamper(piece); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
		}
		if _, err := w.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// verify compares p with the flow's data at an offset.
func (f *chaosFlow) verify(offset int, p []byte) error {
	want := f.data[offset:]
	if bytes.HasPrefix(want, p) {
		return nil
	}
	same := 0
	for same < len(want) && want[same] == p[same] {
		same++
	}
	return fmt.Errorf("%w: at offset %d got %.8x, want %.8x", endCorrupted, offset+same, p[same:], want[same:])
}

// Write takes what the client has read: it verifies p, and holds the client to its pace.
func (f *chaosFlow) Write(p []byte) (int, error) {
	if err := f.verify(f.received, p); err != nil {
		return 0, err
	}
	if third := len(f.data) / 3; f.received <= third && f.received+len(p) > third {
		time.Sleep(f.shape.stall)
	}
	if f.shape.readRate > 0 {
		time.Sleep(time.Duration(len(p)) * time.Second / time.Duration(f.shape.readRate))
	}
	if f.traits&isBacklogged != 0 { // other flows stand still when their sender does
		f.pacer.awaitTurn()
	}
	f.received += len(p)
	return len(p), nil
}

// receive reads the flow's data to the end of r.
func (f *chaosFlow) receive(r io.Reader) error {
	if _, err := io.Copy(f, r); err != nil {
		return err
	}
	if f.received < len(f.data) {
		return endTruncated
	}
	return nil
}

// A chaosEnd is how a flow has ended, or a set of such ways.
type chaosEnd uint

const (
	endCompleted     chaosEnd = 1 << iota
	endRefused                // no connection, 503, or closed before the gateway has accepted it or passed it on
	endNotFound               // 404
	endForbidden              // 401, 403, close code 1008
	endAborted                // visibly: a reset, RST_STREAM, a body or frame without its end, close code 1006
	endTruncated              // data is missing, but the end looks like a regular one
	endCode1001               // going away
	endCode1012               // service restart
	endUpstreamError          // 502 to 504, close codes 1011, 1013 and 1014
	endUnexpected             // any other status or close code
	endCorrupted              // lost, doubled or changed bytes, or a broken protocol
	endHung
)

func (e chaosEnd) Error() string {
	return map[chaosEnd]string{
		endCompleted: "completed", endRefused: "refused", endNotFound: "not found", endForbidden: "forbidden", endAborted: "aborted",
		endTruncated: "truncated with a clean end", endCode1001: "going away", endCode1012: "service restart",
		endUpstreamError: "upstream error", endUnexpected: "unexpected answer", endCorrupted: "corrupted", endHung: "hung",
	}[e]
}

// finish records the end of the flow, which is complete if err is nil.
func (f *chaosFlow) finish(err error) { f.ended, f.end, f.err = time.Now(), f.classify(err), err }

// chaosGarbled matches the errors of net/http and crypto/tls for bytes that break their protocols. They have no types.
var chaosGarbled = regexp.MustCompile(`malformed|chunk length|bad record MAC|record with version|oversized record|PROTOCOL_ERROR|FLOW_CONTROL_ERROR|COMPRESSION_ERROR`)

func (f *chaosFlow) classify(err error) chaosEnd {
	started := f.accepted || f.arrivals.Load() > 0
	if end, ok := errors.AsType[chaosEnd](err); ok {
		return end
	}
	if frame, ok := errors.AsType[*harness.Closed](err); ok {
		switch frame.Code {
		case 1000:
			return endTruncated
		case 1001:
			return endCode1001
		case 1008:
			return endForbidden
		case 1012:
			return endCode1012
		case 1011, 1013, 1014:
			return endUpstreamError
		}
		return endUnexpected
	}
	if response, ok := errors.AsType[*harness.Refusal](err); ok {
		switch status := response.Status; {
		case status == http.StatusNotFound:
			return endNotFound
		case status == http.StatusUnauthorized, status == http.StatusForbidden:
			return endForbidden
		case status == http.StatusServiceUnavailable && !started:
			return endRefused
		case status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout:
			return endUpstreamError
		}
		return endUnexpected
	}
	switch {
	case err == nil:
		return endCompleted
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		return endHung
	case chaosGarbled.MatchString(err.Error()):
		return endCorrupted
	case started:
		return endAborted
	}
	return endRefused
}
