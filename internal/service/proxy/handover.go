package proxy

import (
	"bytes"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// resumeHeader carries an opaque session token. A backend sets it in its handshake response, and the gateway sends it
// to the next backend if the client is moved there.
const resumeHeader = headers.Resume

// A client is closed when maxHops backends in a row have each dropped it within hopTime.
const (
	maxHops = 5
	hopTime = time.Second
)

// A handover is the state that a client carries from one backend to the next. Times are those of [clock].
type handover struct {
	request *clientRequest // request is sent again to each backend. It is nil if no part of the client's request is forwarded.
	token   []byte         // token is the resume token for the next backend, or nil.
	replayBuffer
	waitingSince time.Duration
	connectedAt  time.Duration
	hops         uint8
	moved        bool // The client has left at least one backend.
	midMessage   bool // A message from the backend is in progress.
	unauthorized bool // The next backend has rejected the client's credentials.
}

// A closeInfo holds the details of a backend's close that are needed to move its client to another backend.
type closeInfo struct {
	graceful  bool // The backend has closed with 1012 or 1001.
	hasCount  bool
	processed uint64 // processed is the number of messages that the backend has processed, if hasCount is set.
	token     []byte // token is the new resume token, or nil to keep the previous one.
}

// parseCloseInfo reads the reason of a Close frame, which is "#12 token" after 12 processed messages.
func parseCloseInfo(code wsproto.Code, reason []byte, cause error) closeInfo {
	isShutdownCode := code == wsproto.CodeServiceRestart || code == wsproto.CodeGoingAway
	info := closeInfo{graceful: cause == nil && isShutdownCode}
	rest, hasPrefix := bytes.CutPrefix(reason, []byte("#"))
	if !info.graceful || !hasPrefix {
		return info
	}
	count, token, hasToken := bytes.Cut(rest, []byte(" "))
	n, err := strconv.ParseUint(string(count), 10, 64)
	info.hasCount, info.processed = err == nil, n
	if info.hasCount && hasToken {
		info.token = bytes.Clone(token)
	}
	return info
}

// covers reports whether the configured mode h moves a client to another backend after its current one has closed with
// code or failed with cause. hasToken says that a backend has issued a resume token.
func covers(h mode.Handover, code wsproto.Code, info *closeInfo, hasToken bool, cause error) bool {
	switch {
	case code == wsproto.CodeServiceRestart && info.graceful:
		return h > mode.OnResume || info.hasCount || hasToken
	case h != mode.OnAnyEnd:
		return false
	}
	var protocolError *wsproto.CloseError
	isConnectionLost := cause != nil && !errors.As(cause, &protocolError)
	return info.graceful || isConnectionLost
}

func (p *pair) mayHandOver(code wsproto.Code, reason []byte) bool {
	if p.handover == nil {
		return false
	}
	info := parseCloseInfo(code, reason, nil)
	return covers(p.s.o.Handover, code, &info, p.handover.token != nil, nil)
}

// confirmsAll reports whether a backend that is shutting down has stated in its Close frame, answer, that it processed
// every message of the client.
func (p *pair) confirmsAll(answer closeFrame, cause error) bool {
	info := parseCloseInfo(answer.code, []byte(answer.reason), cause)
	return p.handover != nil && info.hasCount && info.processed >= p.handover.Count()
}

// tryHandover queues the client for another backend after its backend connection has ended. It reports whether the
// session continues.
func (p *pair) tryHandover(code wsproto.Code, reason []byte, cause error) bool {
	f, s := p.handover, p.s
	if f == nil || p.isCutOff() {
		return false
	}
	if p.end != nil && p.end.down.state != open {
		return false
	}
	info := parseCloseInfo(code, reason, cause)
	// If the client has left, hand over only to deliver messages that the backend reports as unprocessed. A Close frame
	// with the client's own code is just an echo (RFC 6455 §5.5.1), and reports nothing.
	hasLeft := p.client == nil || p.hasClientClosed()
	if hasLeft {
		isEcho := code == p.teardown().up.frame.code
		if isEcho || !info.hasCount {
			return false
		}
	}
	if !covers(s.o.Handover, code, &info, f.token != nil, cause) {
		return false
	}
	now := clock()
	if now-f.connectedAt > hopTime {
		f.hops = 0
	}
	f.hops++
	// Servers also close an idle client with 1001, so that code alone does not announce a shutdown.
	suggestsShutdown := code == wsproto.CodeServiceRestart || f.hops > 1
	if info.graceful && suggestsShutdown {
		p.lease.MarkStopping()
	}
	if info.token != nil {
		f.token = info.token
	}
	processed := f.Count()
	if info.hasCount {
		processed = min(info.processed, f.Count())
	}
	replay, replayed, complete := f.after(processed)
	switch {
	case hasLeft && replay == nil:
		return false
	case f.hops >= maxHops:
		s.handovers.countClosed(tooManyHops)
	case f.midMessage && p.client != nil, !complete, !isHeaderValue(f.token):
		s.handovers.countClosed(notReplayable)
	default:
		s.handovers.countBegun(p.lease.Backend().BackendState, replayed)
		f.reset()
		f.moved, f.waitingSince = true, now
		p.early, p.sawData, p.backendPaused = replay, false, false
		p.w.SetHolding(p, p.client == nil)
		p.lease.Release()
		p.lease = s.upstreams.NewLease(p.lease.Request())
		p.setClientPaused(replay != nil && len(replay.B) > s.o.MaxPending)
		p.attempt().Wait() // Queue even if an endpoint is free, to pace the many clients that arrive at once.
		return true
	}
	buffers.Put(replay)
	return false
}

func (p *pair) setClientPaused(paused bool) {
	switch {
	case p.client == nil:
	case paused && !p.clientPaused:
		p.client.Pause()
	case !paused && p.clientPaused:
		p.client.Resume()
	}
	p.clientPaused = paused
}

func isHeaderValue(token []byte) bool {
	return !slices.ContainsFunc(token, func(c byte) bool {
		isControl := c < ' ' || c == 0x7f
		return isControl && c != '\t'
	})
}

// onConnected records that the client has a backend.
func (f *handover) onConnected(s *Service) {
	f.connectedAt = clock()
	if f.moved {
		s.handovers.countMoved(f.connectedAt - f.waitingSince)
	}
}

// addToken puts the resume token into the handshake with the next backend.
func (f *handover) addToken(h *wsproto.Handshake) {
	if f.moved && f.token != nil {
		h.Lines = http1.AppendField(h.Lines, resumeHeader, f.token)
	}
}

// onAccepted saves the resume token from the backend's 101 response r, to be sent to the client's next backend.
func (f *handover) onAccepted(r *http1.Response) {
	if token, ok := r.Header(resumeHeader); ok {
		f.token = bytes.Clone(token)
	}
}

// onRejected records whether r, the handshake response of a replacement backend, rejects the client's credentials.
func (f *handover) onRejected(r *http1.Response) {
	isDenied := r.Status == http.StatusUnauthorized || r.Status == http.StatusForbidden
	f.unauthorized = f.moved && isDenied
}

// isShutdownStatus reports whether a server that is shutting down may reject a handshake with status. Node.js servers
// send 426.
func isShutdownStatus(status int) bool {
	return status == http.StatusUpgradeRequired || status >= http.StatusInternalServerError
}
