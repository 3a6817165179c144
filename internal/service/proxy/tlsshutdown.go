package proxy

import (
	"errors"
	"io"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// A server whose protocol has a final request, as PostgreSQL's and MQTT do, closes its socket as soon as it has read that
// request. With TLS, the client's close_notify is still unread then, so the server's host resets the connection:
//
//	client ──▶ final request, close_notify, FIN
//	server ──▶ close_notify, reset
//
// When TLS passes through, the gateway forwards that reset like any other, but reports neither a failure nor a loss.

const (
	// maxShutdownBytes limits what the client may have sent last. It fits two records with the largest padding.
	maxShutdownBytes = 2 * (16<<10 + 256)
	// maxShutdownTime is how soon after the backend's last record its reset must come.
	maxShutdownTime = time.Second
)

// A tlsShutdown watches the latest bytes of a stream for that sequence.
type tlsShutdown struct {
	before, after recordRun // what the client has sent before and after the backend's latest bytes
	backendAt     moment    // when those bytes came; unset unless they were whole TLS records
}

// A recordRun is what a client has sent between two reads from its backend.
type recordRun struct {
	records int32
	bytes   int32 // It is more than maxShutdownBytes if they were anything but whole TLS records.
}

// add notes the bytes p, which pass now. p is nil if they are unknown.
func (t *tlsShutdown) add(now uint32, p []byte, fromClient bool) {
	records := session.CountTLSRecords(p)
	switch {
	case !fromClient:
		t.backendAt = moment{now, records > 0}
		if t.after != (recordRun{}) {
			t.before, t.after = t.after, recordRun{}
		}
	case records == 0 || int(t.after.bytes)+len(p) > maxShutdownBytes:
		t.after.bytes = maxShutdownBytes + 1
	default:
		t.after.records += int32(records)
		t.after.bytes += int32(len(p))
	}
}

// explainsReset reports whether the stream has just carried that sequence. The client's close_notify may come after the
// backend's, and its FIN after the reset.
func (t *tlsShutdown) explainsReset(now uint32) bool {
	hasClientFinished := t.before.records+t.after.records >= 2 && t.after.records <= 1
	isSmall := t.before.bytes+t.after.bytes <= maxShutdownBytes
	return hasClientFinished && isSmall && t.backendAt.isWithin(maxShutdownTime, now)
}

// isTLSShutdown reports whether cause, which has ended the backend connection, is the reset after a TLS shutdown. An inner
// gateway passes that reset on as a lost connection. s may be nil.
func (s *byteStream) isTLSShutdown(cause error) bool {
	if s == nil || cause == nil || errors.Is(cause, io.EOF) && !s.isBackendGateway {
		return false
	}
	return s.shutdown.explainsReset(s.p.w.Ticks())
}
