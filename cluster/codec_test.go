package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/snapshot/formats"
)

func sampleMeta() meta {
	return meta{flags: metaLeaving, instance: 0xfeed, stamp: stamp{1700000000000, 7}, product: "kzfast 1.2", writes: "\x01\x02"}
}

func TestMetaLayout(t *testing.T) {
	m := sampleMeta()
	b := m.encode()
	if len(b) != 26+1+len(m.product)+2+len(m.writes) || b[0] != 1 || b[1] != 1 {
		t.Fatalf("encoded %d bytes %x", len(b), b)
	}
	if got := binary.BigEndian.Uint64(b[2:]); got != m.instance {
		t.Errorf("instance at 2 = %x, want %x", got, m.instance)
	}
	for _, in := range [][]byte{b, formats.AppendText(b, 99, "of a later release")} {
		if got, err := parseMeta(in); err != nil || got != m {
			t.Errorf("got %+v, %v, want %+v", got, err, m)
		}
	}
	for n := range b {
		if _, err := parseMeta(b[:n]); err == nil && n != 27+len(m.product) { // as eb2d651 writes it
			t.Errorf("the first %d of %d bytes were accepted", n, len(b))
		}
	}
	for name, change := range map[string]func(b []byte){
		"other layout":    func(b []byte) { b[0] = 2 },
		"no instance":     func(b []byte) { clear(b[2:10]) },
		"endless epoch":   func(b []byte) { b[10] = 0xff },
		"product too big": func(b []byte) { b[26] = maxProduct + 1 },
	} {
		bad := bytes.Clone(b)
		change(bad)
		if _, err := parseMeta(bad); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

// A release whose metadata we do not understand is named.
func TestProductOfOtherReleases(t *testing.T) {
	m := sampleMeta()
	later := m.encode()
	later[0] = formats.Metadata.Reads + 1
	if got, err := parseMeta(later); err == nil || got != (meta{product: m.product}) {
		t.Errorf("%+v, %v", got, err)
	}
}

func sampleRecord() *record {
	return newRecord("127.0.0.4:5942", 0xfeed, stamp{1700000000000, 3}, stateUp, []byte("the advert"))
}

func TestRecordRoundTrip(t *testing.T) {
	for _, advert := range []string{"", "x", strings.Repeat("y", MaxAdvert)} {
		for _, name := range []string{"127.0.0.4:5942", "[2001:db8::4]:1"} {
			r := newRecord(name, 5, stamp{6, 7}, stateLeaving, []byte(advert))
			got, err := parseRecord(r.raw)
			if err != nil {
				t.Fatalf("%s with %d bytes: %v", name, len(advert), err)
			}
			if got.name != name || got.instance != 5 || got.stamp != (stamp{6, 7}) || got.state != stateLeaving ||
				string(got.advert) != advert {
				t.Errorf("%s with %d bytes: got %+v", name, len(advert), got)
			}
		}
	}
}

func TestRecordKeepsUnknownFields(t *testing.T) {
	raw := append(sampleRecord().raw, "fields of a later format"...)
	r, err := parseRecord(raw)
	if err != nil {
		t.Fatal(err)
	}
	if got := appendRecord(nil, r); !bytes.Equal(got[1:], raw) {
		t.Errorf("relayed %q, want %q", got[1:], raw)
	}
}

func TestRecordRefuses(t *testing.T) {
	b := sampleRecord().raw
	for n := range b {
		if _, err := parseRecord(b[:n]); err == nil {
			t.Errorf("the first %d of %d bytes were accepted", n, len(b))
		}
	}
	for _, name := range []string{"", "host:1", "127.0.0.4", "127.0.0.4:0", "127.0.0.4:05942", "[::ffff:1.2.3.4]:1", "[fe80::1%eth0]:1", strings.Repeat("1", 65)} {
		if _, err := parseRecord(newRecord(name, 1, stamp{1, 1}, stateUp, nil).raw); err == nil {
			t.Errorf("member name %q accepted", name)
		}
	}
	if _, err := parseRecord(newRecord("1.2.3.4:1", 1, stamp{maxEpoch + 1, 1}, stateUp, nil).raw); err == nil {
		t.Error("endless epoch accepted")
	}
	if _, err := parseRecord(make([]byte, maxRecord+1)); !errors.Is(err, errRecord) {
		t.Errorf("oversized record: %v", err)
	}
}

func TestMessageRoundTrip(t *testing.T) {
	for name, tt := range map[string]struct {
		in   []byte
		want message
	}{
		"want": {appendWant(nil, "1.1.1.1:1", "2.2.2.2:2", stamp{3, 4}), message{typ: msgWant, from: "1.1.1.1:1", name: "2.2.2.2:2", stamp: stamp{3, 4}}},
	} {
		got, err := parseMessage(tt.in)
		if err != nil || !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %+v, %v, want %+v", name, got, err, tt.want)
		}
		for n := range tt.in {
			if _, err := parseMessage(tt.in[:n]); err == nil {
				t.Errorf("%s: the first %d of %d bytes were accepted", name, n, len(tt.in))
			}
		}
	}
	if _, err := parseMessage([]byte{99, 1}); err == nil {
		t.Error("unknown type accepted")
	}
}

func FuzzRecord(f *testing.F) {
	f.Add(sampleRecord().raw)
	f.Add(append(sampleRecord().raw, 1, 2, 3))
	f.Add([]byte{1, 2})
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := parseRecord(slices.Clip(b))
		if err != nil {
			return
		}
		again := newRecord(r.name, r.instance, r.stamp, r.state, r.advert)
		back, err := parseRecord(again.raw)
		if err != nil || back.name != r.name || back.stamp != r.stamp || !bytes.Equal(back.advert, r.advert) || back.state != r.state {
			t.Errorf("decode, encode, decode: %+v, %v, want %+v", back, err, r)
		}
		if !bytes.HasPrefix(b, again.raw) {
			t.Errorf("two encodings of one record: %x and %x", b, again.raw)
		}
	})
}

// FuzzMessage covers user messages and the push/pull they travel in.
func FuzzMessage(f *testing.F) {
	f.Add(appendRecord(nil, sampleRecord()))
	f.Add(appendWant(nil, "1.1.1.1:1", "2.2.2.2:2", stamp{3, 4}))
	f.Add(appendState(appendState(nil, []byte{1}), []byte{2}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := parseMessage(b); err == nil {
			var again []byte
			switch m.typ {
			case msgRecord:
				again = appendRecord(nil, m.record)
			case msgWant:
				again = appendWant(nil, m.from, m.name, m.stamp)
			}
			back, err := parseMessage(again)
			if err != nil || !reflect.DeepEqual(back, m) {
				t.Errorf("decode, encode, decode: %+v, %v, want %+v", back, err, m)
			}
		}
		for rest := b; len(rest) > 0; {
			msg, next, ok := cutState(rest)
			if !ok {
				break
			}
			parseMessage(msg)
			rest = next
		}
		parseMeta(b)
	})
}

// FuzzGreeting says anything to an acceptor, which never takes it for a member's.
func FuzzGreeting(f *testing.F) {
	f.Add(append(make([]byte, nonceLen), "1.1.1.1:1"...))
	f.Add(append(append(make([]byte, nonceLen), "1.1.1.1:1"...), make([]byte, 200)...))
	f.Add(hello(2, make([]byte, nonceLen), "1.1.1.1:1"))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, first := range []byte{linkByte, helloByte} {
			greetWith(t, first, b)
		}
	})
}

func greetWith(t *testing.T, first byte, b []byte) {
	here, there := net.Pipe()
	go io.Copy(io.Discard, there)
	go func() {
		there.Write(b)
		there.Close()
	}()
	expected := func(name string) (uint64, bool) { return 11, name == "1.1.1.1:1" }
	if from, err := welcome(here, first, newNonce(), [][]byte{[]byte("k")}, life{"2.2.2.2:2", 22}, expected); err == nil {
		t.Errorf("%x was taken for a greeting of %v", b, from)
	}
	here.Close()
}
