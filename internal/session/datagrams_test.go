package session

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/clientlimit"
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
		rest = CutDatagrams(rest, piece, func(d []byte) { datagrams = append(datagrams, string(d)) })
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
	w, _ := newTestWorker()
	c := new(tape)
	c.handler = w.AcceptDatagramStream(&Request{Client: c}, &Route{Service: new(echoService)}, new(clientlimit.Claim))
	longest := strings.Repeat("x", MaxDatagram)
	for piece := range slices.Chunk(streamOf("one", "", longest, "two"), 1000) {
		c.data(piece)
	}
	if got, rest := cutInPieces(c.take()); !slices.Equal(got, []string{"one", "", longest, "two"}) || rest != nil {
		t.Errorf("%.9q, rest %.9q", got, rest)
	}
	if c.handler.Closed(nil); w.Count() != 0 {
		t.Errorf("%d conversations are left", w.Count())
	}
}

// A message whose length two bytes cannot tell leaves in several datagrams.
func TestLongMessageOnADatagramStream(t *testing.T) {
	w, l := newTestWorker()
	s := DialStream(w, DialInfo{Path: datagramPath{framed: true}}, Discard{})
	s.SendFrame(&wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: MaxDatagram + 100, Data: make([]byte, MaxDatagram+100)})
	if got, rest := cutInPieces(l.dials[0].take()); len(got) == 0 || len(got[0]) != MaxDatagram || rest != nil {
		t.Errorf("%d datagrams, %d bytes more", len(got), len(rest))
	}
}

// oneStream is a passage of one transport.
type oneStream struct{ t *tape }

func (p oneStream) Keep(t Transport) (int, bool)                 { return 0, t == p.t }
func (p oneStream) Continue(_ int, open func(Transport) Handler) { p.t.handler = open(p.t) }

// A reload may come in the middle of a datagram.
func TestDatagramStreamGoesOn(t *testing.T) {
	w, l := newTestWorker()
	s := DialStream(w, DialInfo{Path: datagramPath{framed: true}}, new(echoService))
	c := l.dials[0]
	stream := streamOf("whole")
	c.data(stream[:4])
	kept, ok := s.Keep(oneStream{c})
	if !ok {
		t.Fatal("it cannot go on")
	}
	next := new(tape)
	kept.(*KeptStream).ContinueDialed(w, new(echoService), oneStream{next})
	if next.data(stream[4:]); !bytes.Equal(next.out.Bytes(), stream) {
		t.Errorf("echo %q, want %q", next.out.Bytes(), stream)
	}
}
