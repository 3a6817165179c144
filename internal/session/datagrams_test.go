package session_test

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// streamOf is a stream of datagrams.
func streamOf(datagrams ...string) (stream []byte) {
	for _, d := range datagrams {
		stream = append(binary.BigEndian.AppendUint16(stream, uint16(len(d))), d...)
	}
	return stream
}

// cutInPieces feeds pieces of a stream, each of which is overwritten afterwards, as a loop does with its buffer.
func cutInPieces(pieces ...[]byte) (datagrams []string, rest []byte) {
	for _, piece := range pieces {
		piece = bytes.Clone(piece)
		rest = session.CutDatagrams(rest, piece, func(d []byte) { datagrams = append(datagrams, string(d)) })
		clear(piece)
	}
	return datagrams, rest
}

func TestCutDatagramsAtEverySplit(t *testing.T) {
	want := []string{"a", "", strings.Repeat("b", 255), strings.Repeat("c", 256), "d"}
	stream := append(streamOf(want...), 0, 3, 'e')
	check := func(pieces ...[]byte) {
		t.Helper()
		if got, rest := cutInPieces(pieces...); !slices.Equal(got, want) || string(rest) != "\x00\x03e" {
			t.Fatalf("%d pieces, the first of %d bytes: %.9q, rest %q", len(pieces), len(pieces[0]), got, rest)
		}
	}
	for i := range stream {
		check(stream[:i], stream[i:])
	}
	check(slices.Collect(slices.Chunk(stream, 1))...)
}

func FuzzCutDatagrams(f *testing.F) {
	f.Add(streamOf("one", "", "two"), uint8(1))
	f.Add([]byte{0xff, 0xff, 1}, uint8(0))
	f.Fuzz(func(t *testing.T, stream []byte, size uint8) {
		got, rest := cutInPieces(slices.Collect(slices.Chunk(stream, int(size)+1))...)
		if again := append(streamOf(got...), rest...); !bytes.Equal(again, stream) {
			t.Errorf("%x has become %x", stream, again)
		}
		if len(rest) >= 2 && len(rest) >= 2+int(binary.BigEndian.Uint16(rest)) {
			t.Errorf("a whole datagram is left: %x", rest)
		}
	})
}

// Datagrams keep their bounds on a stream, also an empty one.
func TestDatagramStreamEchoes(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	c := new(sessiontest.Tape)
	c.Handler = w.AcceptDatagramStream(&session.Request{Client: c}, &session.Route{Service: echo{}}, new(clientlimit.Claim))
	longest := strings.Repeat("x", session.MaxDatagram)
	for piece := range slices.Chunk(streamOf("one", "", longest, "two"), 1000) {
		c.Data(piece)
	}
	if got, rest := cutInPieces(c.Take()); !slices.Equal(got, []string{"one", "", longest, "two"}) || rest != nil {
		t.Errorf("%.9q, rest %.9q", got, rest)
	}
	if c.Handler.Closed(nil); w.Count() != 0 {
		t.Errorf("%d conversations are left", w.Count())
	}
}

// A message whose length two bytes cannot tell leaves in several datagrams.
func TestLongMessageOnADatagramStream(t *testing.T) {
	w, l := sessiontest.NewWorker()
	s := session.DialStream(w, session.DialInfo{Path: sessiontest.DatagramPath{Framed: true}}, session.Discard{})
	s.SendFrame(&wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: session.MaxDatagram + 100, Data: make([]byte, session.MaxDatagram+100)})
	if got, rest := cutInPieces(l.Dials[0].Take()); len(got) == 0 || len(got[0]) != session.MaxDatagram || rest != nil {
		t.Errorf("%d datagrams, %d bytes more", len(got), len(rest))
	}
}

// oneStream is a passage of one transport.
type oneStream struct{ t *sessiontest.Tape }

func (p oneStream) Save(t session.Transport) (int, bool) { return 0, t == p.t }
func (p oneStream) Continue(_ int, open func(session.Transport) session.Handler) {
	p.t.Handler = open(p.t)
}

// A reload may come in the middle of a datagram.
func TestDatagramStreamGoesOn(t *testing.T) {
	w, l := sessiontest.NewWorker()
	s := session.DialStream(w, session.DialInfo{Path: sessiontest.DatagramPath{Framed: true}}, echo{})
	c := l.Dials[0]
	stream := streamOf("whole")
	c.Data(stream[:4])
	kept, ok := s.Snapshot(oneStream{c})
	if !ok {
		t.Fatal("it cannot go on")
	}
	next := new(sessiontest.Tape)
	kept.(*session.StreamSnapshot).RestoreBackendConn(w, nil, session.DialInfo{}, echo{}, oneStream{next})
	if next.Data(stream[4:]); !bytes.Equal(next.Out.Bytes(), stream) {
		t.Errorf("echo %q, want %q", next.Out.Bytes(), stream)
	}
}

// echo sends each message back.
type echo struct{ session.Discard }

func (e echo) Open(session.Channel, *session.Request) session.Receiver { return e }
func (echo) Frame(ch session.Channel, f *wsproto.Frame)                { ch.SendFrame(f) }
