package broadcast

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// An assembly puts the messages of one sender together.
type assembly struct {
	session.Assembler
	unheard bool // the message under way began without a subscriber: its rest is not kept
}

// frame takes the next frame or chunk of ch; a complete message goes to g.
func (a *assembly) frame(g *gatherer, ch session.Channel, f *wsproto.Frame) {
	if f.Op != wsproto.OpContinuation && f.Start() {
		a.unheard = !g.s.heard()
	}
	if a.unheard {
		return
	}
	if payload, op, ok := a.Add(f); ok {
		g.add(ch, op, payload)
		a.Release()
	}
}
