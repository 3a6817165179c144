package front

import (
	"bytes"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// Wherever the server's stream stands when the gateway closes, and across a snapshot, the client gets whole frames and then
// one Close frame. The server's reply to the client's Close frame ends the connection.
func TestPassthroughClosesBetweenFrames(t *testing.T) {
	first, second := plain(wsproto.OpText, false, make([]byte, 130)), plain(wsproto.OpContinuation, true, []byte("rest"))
	stream, goingAway := slices.Concat(first, second), wsproto.AppendClose(nil, wsproto.CodeGoingAway, nil)
	for at := range len(stream) + 1 {
		client, f := new(looptest.Conn), passthrough{state: passOpen}
		f.forward(client, stream[:at])
		if !f.close(client, wsproto.CodeGoingAway, "") {
			t.Fatal("the WebSocket cannot be closed")
		}
		snapshot := f.snapshot()
		f = passthrough{}
		f.restore(snapshot)
		f.forward(client, stream[at:])
		whole := stream
		if at == 0 {
			whole = nil
		} else if at <= len(first) {
			whole = first
		}
		if want := slices.Concat(whole, goingAway); !bytes.Equal(client.Out.Bytes(), want) || client.SaidAll {
			t.Fatalf("closed after %d bytes: the client got % x, half-closed %v", at, client.Out.Bytes(), client.SaidAll)
		}
		if f.forward(client, goingAway); !client.SaidAll || client.Out.Len() != len(whole)+len(goingAway) {
			t.Fatalf("closed after %d bytes: behind the server's reply the client got % x, half-closed %v", at, client.Out.Bytes(), client.SaidAll)
		}
	}
}

func TestPassthroughSendsNoSecondCloseFrame(t *testing.T) {
	client, f, own := new(looptest.Conn), passthrough{state: passOpen}, wsproto.AppendClose(nil, 4000, nil)
	f.forward(client, own)
	if f.close(client, wsproto.CodeGoingAway, ""); !bytes.Equal(client.Out.Bytes(), own) {
		t.Errorf("the client got % x", client.Out.Bytes())
	}
}

func TestPassthroughInjectsNothingIntoOtherProtocols(t *testing.T) {
	var f passthrough
	f.restore(nil)
	if client := new(looptest.Conn); f.close(client, wsproto.CodeGoingAway, "") || client.Out.Len() > 0 {
		t.Errorf("the client got % x", client.Out.Bytes())
	}
}
