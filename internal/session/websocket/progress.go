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

// Progress reports keep a client from mistaking a slow transfer for a dead connection. Network buffers hide how far
// its upload has come, so it gets a report for each second in which more arrives. A browser does not expose partial
// messages, so the size of a long message is announced before it.

const (
	// longMessage is the size in bytes from which a message's size is announced to the client in advance. At 58 kbit/s
	// such a message takes half a heartbeat interval, so a slow client could take the wait for a dead connection.
	longMessage = 16 << 10
	// UnknownSize is the size that is announced for a fragmented message, whose total size is not known in advance.
	UnknownSize = 1 << 20

	reportInterval = time.Second
)

// WantsProgress reports whether a handshake asks for progress reports.
func WantsProgress(r *http1.Request) bool {
	value, _ := r.Header("Kz-Progress")
	return string(value) == "Y" || bytes.Contains(r.RawQuery, []byte("&.kh=progress"))
}

// IsUploadReportDue reports whether a client should be told that its upload is still arriving, which happens at most
// once a second. now and n are the tick and the size of the current read. last is the tick of the previous read, and
// isMidway is set if that read ended inside a message.
func IsUploadReportDue(last, now uint32, n int, isMidway bool) bool {
	interval := session.TicksOf(reportInterval)
	if last/interval == now/interval {
		return false
	}
	suggestsBacklog := n >= session.MinBacklogRead && now-last < interval
	return isMidway || suggestsBacklog
}

// SizeToAnnounce returns the size to announce for a message, given the length and FIN bit of its first frame. It
// returns 0 if the message is too short to need an announcement.
func SizeToAnnounce(length int64, isFinal bool) int64 {
	switch {
	case !isFinal:
		return max(length, UnknownSize)
	case length < longMessage:
		return 0
	}
	return length
}

// AppendNextMessageSize appends a space and next, the size of the next message in bytes, to the progress report dst. It
// appends nothing if next is 0.
func AppendNextMessageSize(dst []byte, next int64) []byte {
	if next == 0 {
		return dst
	}
	return strconv.AppendInt(append(dst, ' '), next, 10)
}

// SetProgress turns progress reports on or off. They stay off if the client uses KAAZING's ping-pong extension, because
// it would require them to be escaped.
func (s *Conn) SetProgress(on bool) {
	s.silence &^= reports
	if on && !s.textPings() {
		s.silence |= reports
	}
}

// HasProgress reports whether the client gets progress reports.
func (s *Conn) HasProgress() bool { return s.silence&reports != 0 }

// reportUpload sends a progress report for a read of n bytes, if one is due. It is called before the bytes are
// decoded.
func (s *Conn) reportUpload(n int) {
	w := s.Worker()
	now := w.Ticks()
	if IsUploadReportDue(now-session.TicksOf(s.silence.lasts(w)), now, n, !s.decoder().Idle()) {
		s.sendSignOfLife()
	}
}

// reportPause sends periodic progress reports while reading from the client is paused. The client's heartbeats go
// unanswered during the pause, so the client would otherwise take the connection for dead.
func (s *Conn) reportPause() {
	if !s.HasProgress() || s.ensureExtra().reportsPause {
		return
	}
	s.extra.reportsPause = true
	s.Worker().Loop.After(reportInterval, func() {
		s.extra.reportsPause = false
		if s.silence&paused != 0 && s.State == session.StateOpen {
			s.sendSignOfLife()
			s.reportPause()
		}
	})
}

func (s *Conn) sendSignOfLife() {
	if s.State != session.StateOpen || s.t.Congested() {
		return
	}
	if !s.report(0) {
		s.signal(wsx.Pong)
	}
}

// report sends a progress report, unless a message is being sent. It returns false if the client uses neither
// heartbeats nor a resumable session, and so understands no such report.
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

// announceFrame tells the client the size of a long message before f, its first frame, is sent.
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

// announceBurst sends the encoded frames of m up to the last long message, and precedes each long message with a report
// of its size. It returns the frames that are still to be sent.
func (s *Conn) announceBurst(m *session.Shared, frames []byte) []byte {
	var cursor wsproto.Cursor
	sent := 0
	for at, n := 0, 0; at < len(frames); at += n {
		n = cursor.SkipFrame(frames[at:])
		if n < longMessage {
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
