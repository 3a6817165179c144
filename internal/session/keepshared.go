package session

import (
	"strings"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// A KeptShared is a [Shared] on its way into the new process.
type KeptShared struct {
	Frames []byte // of RFC 6455, one for each message
	Copied bool
	First  uint64 // see Places
	At     int64
	Names  string // with spaces between them; "" without places
	Word   string
	Gap    bool
	Away   time.Duration
}

// Keep describes m, without a copy.
func (m *Shared) Keep() KeptShared {
	k := KeptShared{Frames: m.Frames, Copied: m.Copied}
	if p := m.Positions; p != nil {
		k.First, k.At, k.Names, k.Word, k.Gap, k.Away = p.First, p.At, strings.Join(p.IDs, " "), p.Token, p.Gap, p.Away
	}
	return k
}

var keptLimits = wsproto.Limits{Client: true, MaxMessage: -1, NoUTF8: true}

// Continue is the burst that k describes.
func (k *KeptShared) Continue() *Shared {
	m := &Shared{Frames: k.Frames, Copied: k.Copied}
	if k.Names != "" {
		m.Positions = &Positions{k.First, k.At, strings.Split(k.Names, " "), k.Word, k.Gap, k.Away}
	}
	var d wsproto.Decoder
	var f wsproto.Frame
	for at := 0; at < len(k.Frames); {
		n, ok, err := d.Next(k.Frames[at:], &keptLimits, &f)
		if !ok || err != nil {
			break
		}
		at += n
		m.Messages = append(m.Messages, SharedMessage{f.Op, f.Data[:len(f.Data):len(f.Data)]})
		m.count(f.Op, len(f.Data))
	}
	return m
}
