package front

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

const bridgedBeat = "\uf0ffHk3v9"

func signalingBridge() (b *bridge, client, server *looptest.Conn) {
	b, client, server = &bridge{clientFrames: new(wsproto.Cursor)}, new(looptest.Conn), new(looptest.Conn)
	b.frames = passthrough{state: passOpen, signals: &Signals{Heartbeat: []byte(bridgedBeat), Deflate: true}}
	w := session.NewWorker(new(looptest.Loop[session.Transport]), 0, 0)
	b.join(new(w.Unlisted(new(session.Route))), client, server, true)
	return b, client, server
}

func shortClientFrame(first byte, payload []byte) []byte {
	frame := []byte{first, maskBit | byte(len(payload)), 1, 2, 3, 4}
	for i, c := range payload {
		frame = append(frame, c^frame[2+i%4])
	}
	return frame
}

// However the reads are cut, and across snapshots, the server gets all but the heartbeats.
func TestBridgeRemovesOnlyHeartbeats(t *testing.T) {
	beat := []byte(bridgedBeat)
	asText, deflated := shortClientFrame(finalText, beat), shortClientFrame(finalText|deflatedBit, wsproto.Deflate(nil, beat))
	others := slices.Concat(
		shortClientFrame(finalText, []byte("\uf0ffHk3v8")), shortClientFrame(finalBinary, beat), shortClientFrame(finalText, nil),
		shortClientFrame(finalText|deflatedBit, wsproto.Deflate(nil, make([]byte, 2000))), shortClientFrame(finalText|deflatedBit, []byte{0xff}),
		[]byte{finalBinary, maskBit | byte(len(asText)), 0, 0, 0, 0}, asText,
	)
	stream := slices.Concat(asText, others, deflated, asText, others)
	for size := 1; size <= len(stream); size++ {
		b, client, server := signalingBridge()
		for p := range slices.Chunk(bytes.Clone(stream), size) {
			b.filterHeartbeats(p)
			b.frames.signals = b.frames.signals.snapshot()
		}
		if !bytes.Equal(server.Out.Bytes(), bytes.Repeat(others, 2)) || !bytes.Equal(client.Out.Bytes(), bytes.Repeat(plain(wsproto.OpText, true, beat), 3)) {
			t.Fatalf("%s reads of %d bytes: the server got % x, the client % x", integrity.Marker, size, server.Out.Bytes(), client.Out.Bytes())
		}
	}
}

func TestBridgeSignalsBetweenMessages(t *testing.T) {
	message := slices.Concat(plain(wsproto.OpText, false, make([]byte, 130)), plain(wsproto.OpPing, true, nil), plain(wsproto.OpContinuation, true, []byte("rest")))
	stream, signal := bytes.Repeat(message, 2), plain(wsproto.OpText, true, []byte("move"))
	for at := range len(stream) + 1 {
		b, client, _ := signalingBridge()
		b.server.Data(stream[:at])
		b.SendSignal([]byte("move"))
		b.frames.signals = b.frames.signals.snapshot()
		b.server.Data(stream[at:])
		end := (at + len(message) - 1) / len(message) * len(message)
		if !bytes.Equal(client.Out.Bytes(), slices.Concat(stream[:end], signal, stream[end:])) {
			t.Fatalf("%s asked after %d bytes: the client got % x", integrity.Marker, at, client.Out.Bytes())
		}
		if b.server.Data(wsproto.AppendClose(nil, 4000, nil)); b.SendSignal([]byte("move")) {
			t.Fatal("a signal follows the Close frame")
		}
	}
}

func TestBridgeQueuesNoEchoesForASlowClient(t *testing.T) {
	b, client, _ := signalingBridge()
	beats := bytes.Repeat(shortClientFrame(finalText, []byte(bridgedBeat)), 100)
	client.Full = true
	b.filterHeartbeats(beats)
	client.Full = false
	b.server.Data([]byte{finalText})
	b.filterHeartbeats(beats)
	if owed := len(b.frames.signals.Owed); client.Out.Len() != 1 || owed != 2+len(bridgedBeat) {
		t.Errorf("%d bytes are sent and %d owed", client.Out.Len(), owed)
	}
}

func TestBridgeWithSignalsAllocatesNothing(t *testing.T) {
	b, client, server := signalingBridge()
	up, down := slices.Concat(shortClientFrame(finalText, []byte("12345678")), shortClientFrame(finalText, []byte(bridgedBeat))), plain(wsproto.OpText, true, nil)
	if n := testing.AllocsPerRun(100, func() {
		client.Out.Reset()
		server.Out.Reset()
		b.filterHeartbeats(up)
		b.server.Data(down)
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestSignalsYieldToTheServer(t *testing.T) {
	for _, tt := range []struct {
		field, first  string
		greets, moves bool
	}{
		{"Server: nginx", "\x81\x05hello", true, true},
		{"Sec-WebSocket-Extensions: permessage-deflate", "", true, true},
		{"Server: kzfast", "", false, true},
		{"Server: nginx", "\x82\x04\uf0ffN", false, true},
		{"Server: nginx", "\x82\x7e\x01\x00\uf0ffRws://", false, true},
		{"Kz-Session: k3v9", "", false, false},
		{"Upgrade: tcp", "", false, false},
		{"Sec-WebSocket-Protocol: x-kaazing-handshake", "", false, false},
		{"Sec-WebSocket-Extensions: permessage-deflate; a, x-other", "", false, false},
	} {
		name, value, _ := strings.Cut(tt.field, ": ")
		s := (&Signals{Greets: true, Heartbeat: []byte(bridgedBeat)}).negotiate([]http1.Field{{Name: []byte(name), Value: []byte(value)}}, []byte(tt.first), true)
		if (s != nil) != tt.moves || s != nil && (s.Greets != tt.greets || (s.Heartbeat != nil) != tt.greets) {
			t.Errorf("%s, %q: %+v", tt.field, tt.first, s)
		}
	}
	b, _, _ := signalingBridge()
	if rest := b.dropLateGreeting([]byte("\x82\x04\uf0ffN\x81\x00")); string(rest) != "\x81\x00" {
		t.Errorf("a late greeting leaves %q", rest)
	}
}

func TestRelayAsksItsClientToMove(t *testing.T) {
	for line, want := range map[string]string{"Date: today": "\x81\x08\uf0ffMk3v9", "Kz-Session: k3v9": ""} {
		w, l := newTestWorker()
		route, _ := balancerRoute(Decision{Action: ActionRelay, Authority: "localhost:8001", Path: "/echo"})
		c := connect(w, route)
		c.data([]byte(strings.Replace(upgradeHead, "/echo", "/echo?.kh=k3v9&.kmove=k3v9", 1)))
		response := strings.TrimSuffix(upgradeAnswer, "\r\n") + line + "\r\n\r\n"
		l.dials[0].data([]byte(response))
		for y := range w.All() {
			if word := w.MoveTokenOf(y); word != "" {
				y.SendSignal([]byte("\uf0ffM" + word))
			}
		}
		if got := c.text(); got != response+want {
			t.Errorf("%s: the client got %q", line, got)
		}
	}
}
