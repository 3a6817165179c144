package websocket

import (
	"bytes"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// Progress reports show a client the bytes that it cannot see move. Deep buffers hide how far its upload has got, so it gets
// a sign of life for each second in which more of that arrives. A browser shows no part of a message, so the size of a long
// one is announced ahead of it.

const (
	// longMessage is the size from which a message is announced. It takes half a heartbeat at 58 kbit/s.
	longMessage = 16 << 10
	// UnknownSize is announced for a message whose first frame does not tell its size.
	UnknownSize = 1 << 20

	reportInterval = time.Second
)

// WantsProgress reports whether a handshake asks for progress reports.
func WantsProgress(r *http1.Request) bool {
	value, _ := r.Header("Kz-Progress")
	return string(value) == "Y" || bytes.Contains(r.RawQuery, []byte("&.kh=progress"))
}

// IsUploadReportDue reports whether a read of n bytes at the tick now is to be reported. last is the tick of the read
// before, and isMidway says that this has ended inside a message.
func IsUploadReportDue(last, now uint32, n int, isMidway bool) bool {
	interval := session.TicksOf(reportInterval)
	return last/interval != now/interval && (isMidway || n >= session.MinBacklogRead && now-last < interval)
}

// SizeToAnnounce returns what to announce for a message with such a first frame, or 0 for nothing.
func SizeToAnnounce(length int64, isFinal bool) int64 {
	switch {
	case !isFinal:
		return max(length, UnknownSize)
	case length < longMessage:
		return 0
	}
	return length
}

// AppendAnnounced appends the field of a progress report that has the size of the next message, unless that is 0.
func AppendAnnounced(dst []byte, next int64) []byte {
	if next == 0 {
		return dst
	}
	return strconv.AppendInt(append(dst, ' '), next, 10)
}

// SetProgress turns progress reports on or off. KAAZING's text pings would have to escape them, and do without.
func (s *Conn) SetProgress(on bool) {
	if s.silence &^= reports; on && !s.textPings() {
		s.silence |= reports
	}
}

// HasProgress reports whether the client gets progress reports.
func (s *Conn) HasProgress() bool { return s.silence&reports != 0 }

// reportUpload is called before a read of n bytes is decoded.
func (s *Conn) reportUpload(n int) {
	w := s.Worker()
	now := w.Ticks()
	if IsUploadReportDue(now-session.TicksOf(s.silence.lasts(w)), now, n, !s.decoder().Idle()) {
		s.sendSignOfLife()
	}
}

// reportPause sends signs of life for as long as we do not read from the client, whose heartbeat then waits behind its messages.
func (s *Conn) reportPause() {
	if !s.HasProgress() || s.more().reportsPause {
		return
	}
	s.extra.reportsPause = true
	s.Worker().Loop.After(reportInterval, func() {
		if s.extra.reportsPause = false; s.silence&paused != 0 && s.State == session.StateOpen {
			s.sendSignOfLife()
			s.reportPause()
		}
	})
}

func (s *Conn) sendSignOfLife() {
	if s.State != session.StateOpen || s.t.Over() {
		return
	}
	if !s.report(0) {
		s.signal(wsx.Pong)
	}
}

// report sends a progress report, unless a message is under way. It returns false if the client has no message for that.
func (s *Conn) report(next int64) bool {
	h, link := s.heartbeat(), s.linkReceiver()
	switch {
	case h == nil && link == nil:
		return false
	case !maySignal(s):
	case h != nil:
		h.ReportProgress(next)
	default:
		link.ReportProgress(next)
	}
	return true
}

// announceFrame is called before f is sent.
func (s *Conn) announceFrame(f *wsproto.Frame) {
	if f.Off == 0 && f.Op != wsproto.OpContinuation {
		s.announce(SizeToAnnounce(f.Len, f.Fin))
	}
}

func (s *Conn) announce(size int64) {
	if size > 0 {
		s.report(size)
	}
}

// announceBurst announces the long messages among the frames of m, and sends all that stands before the last of them. It
// returns the rest.
func (s *Conn) announceBurst(m *session.Shared, frames []byte) []byte {
	var cursor wsproto.Cursor
	sent := 0
	for at, n := 0, 0; at < len(frames); at += n {
		if n = cursor.SkipFrame(frames[at:]); n < longMessage {
			continue
		}
		if at > sent {
			m.Send(s.t, frames[sent:at])
		}
		s.announce(int64(n))
		sent = at
	}
	return frames[sent:]
}
