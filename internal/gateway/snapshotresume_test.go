package gateway

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/replay"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/wsproto"
)

func (g *generator) replayBuffer() replay.Snapshot {
	var b replay.Buffer
	for i := range 4 {
		b.Append(&wsproto.Frame{Op: wsproto.OpText, Fin: i < 3 || g.coin(), Len: 1, Data: []byte{byte(g.Uint32())}})
	}
	if b.DropBefore(1); g.IntN(3) == 0 {
		b.Truncate()
	}
	return b.Snapshot()
}

func (g *generator) resumableCore(k *resume.CoreSnapshot, isAbsent bool) {
	k.Key, k.Secret = g.Uint64(), bytes.Repeat(k.Secret[:1], len(resume.Secret{}))
	if k.Waits = isAbsent; !isAbsent {
		k.Waited, k.Left = 0, 0
	}
}

func (g *generator) resumableSocket() *resume.SocketSnapshot {
	const opening, paused, endDue = 1, 2, 2
	k := random[resume.SocketSnapshot](g.sample)
	k.MoreFlags &= endDue
	k.Receiver, k.Out, k.Flags = g.life(g.pair("ws", g.dialedWebSocket())), g.replayBuffer(), opening|paused
	if k.Unsent = int32(len(k.Out.Records)); k.Link != nil { // it must count whole records, and a link may take them at once
		k.Unsent = 0
	}
	k.Inbox = replay.AppendRecord(nil, &wsproto.Frame{Op: wsproto.OpText, Fin: true}).B
	k.InboxWaiting, k.InboxWhole = len(k.Inbox), len(k.Inbox)
	if k.Link != nil {
		k.Link = g.webSocket(nil)
		k.Link.Heartbeat, k.Link.Mover, k.Link.State = nil, "", session.StateOpen
	}
	g.resumableCore(&k.Core, k.Link == nil)
	return k
}

func (g *generator) resumableStream() *resume.StreamSnapshot {
	k := random[resume.StreamSnapshot](g.sample)
	k.History, k.Unit, k.Outcome = g.replayBuffer(), k.Unit%2, k.Outcome%3
	if k.Outcome == 0 {
		k.Source = g.proxiedRequest(true)
	}
	if k.Source != nil && g.IntN(4) > 0 {
		v := g.visit(nil)
		v.Life, v.EndCode, v.EndReason, v.Expiring = 0, 0, "", false
		k.Visit = v
	} else {
		k.MissedLineStart = false
	}
	g.resumableCore(&k.Core, k.Visit == nil)
	return k
}
