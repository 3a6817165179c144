package front

import (
	"github.com/kzfast/kzfast/internal/session/websocket"

	byteorder "encoding/binary"
	"math"
	"slices"

	"github.com/kzfast/kzfast/wsproto"
)

// This file has the progress reports of a bridge; see [websocket.WantsProgress].

// reportUpload is called before n bytes of the client are forwarded.
func (b *bridge) reportUpload(n int) {
	s, now := b.frames.signals, b.entry.Worker().Ticks()
	isDue := websocket.IsUploadReportDue(s.lastRead, now, n, b.clientFrames != nil && !b.clientFrames.AtBoundary())
	switch s.lastRead = now; {
	case !isDue || len(s.Owed) > 0 || b.conn.Over():
	case s.Heartbeat != nil:
		b.sendText(s.Heartbeat)
	default:
		b.sendFrame(wsproto.OpPong, nil)
	}
}

// announcement returns the frame that goes ahead of the server's message with which p begins, or nil.
func (s *Signals) announcement(p []byte) []byte {
	length := int64(websocket.UnknownSize) // if the read ends inside the header
	switch {
	case len(p) >= 2 && p[1] < 126:
		length = int64(p[1])
	case len(p) >= 4 && p[1] == 126:
		length = int64(byteorder.BigEndian.Uint16(p[2:]))
	case len(p) >= 10:
		length = int64(byteorder.BigEndian.Uint64(p[2:]) & math.MaxInt64)
	}
	size := websocket.SizeToAnnounce(length, p[0]&finBit != 0)
	if size == 0 {
		return nil
	}
	return wsproto.AppendFrame(nil, wsproto.OpText, websocket.AppendAnnounced(slices.Clip(s.Heartbeat), size))
}
