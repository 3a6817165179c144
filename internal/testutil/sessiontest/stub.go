// Package sessiontest has the part of a fake [session.Channel] that a test does not care about.
package sessiontest

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// A Stub is an emulated WebSocket that does nothing. A fake embeds it, and overrides what it records.
type Stub struct{ session.Entry }

var _ session.Channel = (*Stub)(nil)

// NewStub returns a stub on the loop of w, or on a fake loop of its own if w is nil.
func NewStub(w *session.Worker) Stub {
	if w == nil {
		w = session.NewWorker(&looptest.Loop[session.Transport]{}, 0, time.Second)
	}
	return Stub{w.Unlisted(new(session.Route))}
}

// Kind implements [session.Channel], as the following methods do.
func (*Stub) Kind() session.Kind                           { return session.KindEmulated }
func (*Stub) RemoteAddr() netip.AddrPort                   { return netip.AddrPort{} }
func (*Stub) Connection() session.Transport                { return nil }
func (*Stub) Served() any                                  { return nil }
func (*Stub) Describe(*session.About)                      {}
func (*Stub) HasBacklog() bool                             { return false }
func (*Stub) IsWaiting() bool                              { return false }
func (*Stub) Reassign(*session.Route, session.ClaimHolder) {}
func (*Stub) Snapshot(session.Passage) (any, bool)         { return nil, false }
func (*Stub) Evict()                                       {}
func (*Stub) Revoke(wsproto.Code, string)                  {}
func (*Stub) SendSignal([]byte) bool                       { return false }
func (*Stub) Detach(wsproto.Code) bool                     { return false }
func (*Stub) Drain(wsproto.Code) bool                      { return false }
func (*Stub) Close(wsproto.Code, string)                   {}
func (*Stub) SendFrame(*wsproto.Frame)                     {}
func (*Stub) SendShared(*session.Shared)                   {}
func (*Stub) Congested() bool                              { return false }
func (*Stub) SetHighWater(int)                             {}
func (*Stub) Pause()                                       {}
func (*Stub) Resume()                                      {}
func (*Stub) CloseWrite(wsproto.Code, string) bool         { return false }
func (*Stub) Confirm(string)                               {}
func (*Stub) Abort()                                       {}
func (*Stub) Follows() bool                                { return false }
func (*Stub) Link() session.Channel                        { return nil }

// Idle is the part of a fake [session.Pair] that forwards nothing.
type Idle struct{}

// ForwardClose implements [session.Pair], as the following methods do.
func (Idle) ForwardClose(session.Channel, wsproto.Code, []byte) bool { return false }
func (Idle) PingPeer(session.Channel) session.Channel                { return nil }
func (Idle) Forwarded(session.Channel)                               {}
func (Idle) IsAwaited(session.Channel) bool                          { return false }
func (Idle) StillClosing(session.Channel)                            {}
func (Idle) AnswerCloseFor(session.Channel)                          {}
func (Idle) Timeout(*session.Stream)                                 {}
func (Idle) DiscardBuffered()                                        {}
func (Idle) Destination(*session.Stream) *session.Stream             { return nil }
func (Idle) ByteStream() session.ByteStream                          { return nil }
func (Idle) OutlastsBackend() bool                                   { return false }
func (Idle) CanForwardMasked(session.Channel) bool                   { return false }
func (Idle) HandshakeAccepted(*http1.Response, string)               {}
func (Idle) HandshakeRejected(*http1.Response, []byte, bool) bool    { return false }
func (Idle) IsQueued() bool                                          { return false }
