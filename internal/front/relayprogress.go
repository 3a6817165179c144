package front

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// A relay's buffers hide from the other member that its client is reading, and delay that member's pings. So the relay
// sends Pongs in the client's name while the client works through a backlog.

const (
	// backlogStep is the number of bytes after which a relay looks for a backlog. Fewer fit into any client's kernel.
	backlogStep     = 32 << 10
	backlogInterval = 500 * time.Millisecond
)

// watchBacklog is called after n bytes have been forwarded to the client.
func (y *relay) watchBacklog(n int) {
	if y.reading != nil || y.Out.Volume().Bytes%backlogStep >= uint64(n) || y.frames.state != passOpen || y.near.t == nil {
		return
	}
	y.reading = new(session.ReadProgress)
	y.reading.Look(y.w.Worker, y.near.t)
	y.w.Loop.After(backlogInterval, y.reportReading)
}

func (y *relay) reportReading() {
	if y.near.t == nil || y.far.t == nil {
		return
	}
	isReading := y.reading.Look(y.w.Worker, y.near.t)
	if at := y.clientFrames; isReading && at != nil && at.AtBoundary() && !at.SawClose() && !y.frames.isCutOff && !y.far.t.Over() {
		y.far.t.Write(websocket.AppendSignOfLife(y.w.Worker, nil, session.BackendSide))
	}
	if isReading || y.reading.IsBehind() {
		y.w.Loop.After(backlogInterval, y.reportReading)
	} else {
		y.reading = nil
	}
}
