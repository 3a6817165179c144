package proxy

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A kick reaches both members of a relay, and the Close frame of the relaying one can come first.
func TestClientThatItsRelayHasKickedGetsTheRestOfItsFrame(t *testing.T) {
	r, client, near, far := connectedSender(t)
	message := strings.Repeat("x", 100_000)
	frame := wsproto.AppendFrame(nil, wsproto.OpText, []byte(message))
	far.Handler.Data(frame[:len(frame)/2])
	near.send(wsproto.OpClose, normalClose+session.KickReason)
	r.w.Kill(client, wsproto.CodeNormal)
	far.Handler.Data(frame[len(frame)/2:])
	if got := near.Text(); !strings.Contains(got, message) || !strings.HasSuffix(got, session.KickReason) {
		t.Errorf("the client got %d bytes, want the whole frame and the Close frame of the kick", len(got))
	}
}
