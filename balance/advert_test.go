package balance

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"pgregory.net/rapid"
)

func sampleAdvert() *Advert {
	return &Advert{
		State: Draining, Name: "member-1", Conns: 70000, Challenges: []byte("{}"),
		Entries: []Entry{
			{Balance: echo, Service: "echo", Type: "echo", Targets: []string{"ws://a:1/", "wss://a:2/"}, Weight: 65535},
			{Balance: "wss://b:1/x", Service: "é", Type: "proxy"},
		},
	}
}

func TestAdvertRoundTrip(t *testing.T) {
	for name, a := range map[string]*Advert{"zero": {}, "full": sampleAdvert()} {
		got, err := DecodeAdvert(a.Append([]byte("kept"))[4:])
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if !reflect.DeepEqual(got, a) {
			t.Errorf("%s: got %+v, want %+v", name, got, a)
		}
	}
}

func TestAdvertIsCanonical(t *testing.T) {
	a, b := sampleAdvert(), sampleAdvert()
	b.Entries[0], b.Entries[1] = b.Entries[1], b.Entries[0]
	b.Entries[1].Targets = []string{"wss://a:2/", "ws://a:1/", "wss://a:2/"}
	if !bytes.Equal(a.Append(nil), b.Append(nil)) {
		t.Error("order of entries or targets changes the wire form")
	}
	if b.Entries[1].Targets[0] != "wss://a:2/" {
		t.Error("Append changed its receiver")
	}
}

func TestAdvertSkipsUnknownFields(t *testing.T) {
	b := []byte{formats.Advert.Writes}
	b = formats.AppendText(b, 99, "from the future")
	b = formats.AppendNumber(b, tagConns, 7)
	entry := formats.AppendText(nil, 77, "x")
	entry = formats.AppendText(entry, tagBalance, echo)
	b = binary.AppendUvarint(b, tagEntry)
	b = binary.AppendUvarint(b, uint64(len(entry)))
	b = append(b, entry...)
	got, err := DecodeAdvert(b)
	want := &Advert{Conns: 7, Entries: []Entry{{Balance: echo}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}

func TestDecodeAdvertRefuses(t *testing.T) {
	entries := []byte{formats.Advert.Writes}
	for range MaxEntries + 1 {
		entries = append(entries, tagEntry, 10, tagBalance, 8)
		entries = append(entries, "ws://a:1"...)
	}
	targets := formats.AppendText(nil, tagBalance, echo)
	for range MaxTargets + 1 {
		targets = formats.AppendText(targets, tagTarget, "ws://a:1")
	}
	one := func(tag uint64, body string) []byte {
		return formats.AppendText([]byte{formats.Advert.Writes}, tag, body)
	}
	for name, b := range map[string][]byte{
		"empty":              {},
		"other format":       {2},
		"too long":           make([]byte, MaxAdvertBytes+1),
		"tag only":           {formats.Advert.Writes, tagName},
		"length beyond end":  {formats.Advert.Writes, tagName, 2, 'x'},
		"endless tag":        append([]byte{formats.Advert.Writes}, bytes.Repeat([]byte{0xff}, 20)...),
		"state above 255":    one(tagState, "\x80\x02"),
		"conns above 32 bit": one(tagConns, "\xff\xff\xff\xff\x7f"),
		"number with tail":   one(tagConns, "\x01\x01"),
		"number of no bytes": {formats.Advert.Writes, tagConns, 0},
		"name too long":      one(tagName, strings.Repeat("x", MaxNameBytes+1)),
		"name not UTF-8":     one(tagName, "\xff"),
		"name with LF":       one(tagName, "a\nb"),
		"entry without URI":  {formats.Advert.Writes, tagEntry, 0},
		"URI with CR":        one(tagEntry, string(formats.AppendText(nil, tagBalance, "ws://a\r"))),
		"URI too long":       one(tagEntry, string(formats.AppendText(nil, tagBalance, strings.Repeat("x", MaxURIBytes+1)))),
		"too many entries":   entries,
		"too many targets":   one(tagEntry, string(targets)),
	} {
		if a, err := DecodeAdvert(b); err == nil {
			t.Errorf("%s: got %+v, want an error", name, a)
		}
	}
}

func TestDecodeAdvertEveryCut(t *testing.T) {
	b := sampleAdvert().Append(nil)
	for i := range b {
		if a, err := DecodeAdvert(b[:i]); err == nil && bytes.Equal(a.Append(nil), b) {
			t.Errorf("cut at %d of %d decodes to the whole", i, len(b))
		}
	}
}

// An advert within the bounds is taken, and any that is taken stays the same.
func TestDecodeTakesWhatIsInBounds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		valid := true
		draw := func(what string, good, bad []string) string {
			s := rapid.SampledFrom(slices.Concat(good, bad)).Draw(t, what)
			valid = valid && slices.Contains(good, s)
			return s
		}
		text := func(what string) string {
			return draw(what, []string{"", "a", "é"}, []string{"a\x00b", strings.Repeat("n", 256), "\xff"})
		}
		uri := func(what string) string {
			return draw(what, []string{"ws://a:1/", "ws://b:1/"}, []string{"", "ws://b c/", "ws://é/", strings.Repeat("u", 2049)})
		}
		a := &Advert{State: State(rapid.IntRange(0, 255).Draw(t, "state")), Name: text("name"), Conns: rapid.Uint32().Draw(t, "conns")}
		for range rapid.IntRange(0, 3).Draw(t, "entries") {
			e := Entry{Balance: uri("balance"), Service: text("service"), Weight: rapid.Uint16().Draw(t, "weight"), Plain: rapid.Bool().Draw(t, "plain")}
			for range rapid.IntRange(0, 3).Draw(t, "targets") {
				if u := uri("target"); u != "" { // is not sent
					e.Targets = append(e.Targets, u)
				}
			}
			if rapid.Bool().Draw(t, "some disabled") {
				e.Disabled = append(e.Disabled, "ws://c:1/", "ws://b:1/")
			}
			a.Entries = append(a.Entries, e)
		}
		got, err := DecodeAdvert(a.Append(nil))
		if valid && err != nil {
			t.Fatalf("valid advert %+v refused: %v", a, err)
		}
		if err == nil && !bytes.Equal(got.Append(nil), a.Append(nil)) {
			t.Fatalf("decoded %+v differs from %+v", got, a)
		}
	})
}

func FuzzDecodeAdvert(f *testing.F) {
	f.Add(sampleAdvert().Append(nil))
	f.Add((&Advert{}).Append(nil))
	f.Add([]byte{formats.Advert.Writes, 99, 1, 0, tagEntry, 3, tagBalance, 1, 'x'})
	f.Fuzz(func(t *testing.T, b []byte) {
		a, err := DecodeAdvert(b)
		if err != nil {
			return
		}
		wire := a.Append(nil)
		again, err := DecodeAdvert(wire)
		if err != nil || !reflect.DeepEqual(a, again) {
			t.Fatalf("second decode: %+v, %v, want %+v", again, err, a)
		}
		if !bytes.Equal(again.Append(nil), wire) {
			t.Fatal("second encode differs")
		}
	})
}
