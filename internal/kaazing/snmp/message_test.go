package snmp

import (
	"bytes"
	"encoding/hex"
	"math"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// example is a message as the specification prints it.
func example(t testing.TB, text string) []byte {
	t.Helper()
	p, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// The examples of management.md §2.3, as the page's own encoder wrote them.
var examples = []struct {
	name, bytes string
	want        request
	value       int
}{
	{"subscribe", "30 0D 02 01 01 04 06 70 75 62 6C 69 63 AA 00", request{kind: subscribe}, 0},
	{
		"subtree", "30 27 02 01 01 04 06 70 75 62 6C 69 63 AB 1A 02 01 03 02 01 00 02 01 00 30 0F 30 0D 06 09 2B 06 01 04 01 81 E4 0D 01 05 00",
		request{kind: subtree, id: element{2, 1, 3}, bindings: []binding{{name: named(1)}}}, -1,
	},
	{
		"get", "30 29 02 01 01 04 06 70 75 62 6C 69 63 A0 1C 02 01 08 02 01 00 02 01 00 30 11 30 0F 06 0B 2B 06 01 04 01 81 E4 0D 05 29 00 05 00",
		request{kind: get, id: element{2, 1, 8}, bindings: []binding{{name: named(5, 41, 0)}}}, -1,
	},
	{
		"notifications", "30 2C 02 01 01 04 06 70 75 62 6C 69 63 A3 1F 02 01 0A 02 01 00 02 01 00 30 14 30 12 06 0D 2B 06 01 04 01 81 E4 0D 03 01 17 01 03 02 01 01",
		request{kind: set, id: element{2, 1, 10}, bindings: []binding{{name: named(3, 1, 23, 1, 3)}}}, 1,
	},
	{
		"close", "30 2E 02 01 01 04 06 70 75 62 6C 69 63 A3 21 02 01 0D 02 01 00 02 01 00 30 16 30 14 06 0F 2B 06 01 04 01 81 E4 0D 04 01 07 01 03 82 2C 02 01 00",
		request{kind: set, id: element{2, 1, 13}, bindings: []binding{{name: named(4, 1, 7, 1, 3, 300)}}}, 0,
	},
}

func TestParse(t *testing.T) {
	for _, e := range examples {
		r, err := parse(example(t, e.bytes))
		if err != nil {
			t.Errorf("%s: %v", e.name, err)
			continue
		}
		if r.kind != e.want.kind || !bytes.Equal(r.id, e.want.id) || len(r.bindings) != len(e.want.bindings) {
			t.Errorf("%s: got %+v", e.name, r)
			continue
		}
		for i, b := range r.bindings {
			n, ok := b.value.(element).number()
			if !b.name.Equal(e.want.bindings[i].name) || ok != (e.value >= 0) || ok && n != e.value {
				t.Errorf("%s: got %v = %v", e.name, b.name, b.value)
			}
		}
		if r.kind == subscribe {
			continue
		}
		if again := encode(r.kind, r.id, 0, 0, r.bindings); !bytes.Equal(again, example(t, e.bytes)) {
			t.Errorf("%s: written as % X", e.name, again)
		}
	}
}

func TestParseRefuses(t *testing.T) {
	v1 := example(t, examples[2].bytes)
	v1[4] = 0
	for name, p := range map[string][]byte{
		"nothing": nil, "version 1": v1, "a rest": append(example(t, examples[1].bytes), 0), "too many": vendorclient.EncodeSNMP(vendorclient.SNMPGet, 1, 0, make([]string, maxBindings+1)...),
	} {
		if r, err := parse(p); err == nil {
			t.Errorf("%s: read as %+v", name, r)
		}
	}
}

// TestEncode has every kind of value read by the page's rules.
func TestEncode(t *testing.T) {
	long := strings.Repeat("x", 70000)
	p := encode(response, element{2, 1, 0x80}, 0, 0, []binding{
		{named(1), 300}, {named(2), uint64(1 << 40)}, {named(3), uint64(math.MaxUint64)}, {named(4), "Müller €"}, {named(5), long},
		{named(6), nil}, {named(7), noSuchInstance}, {named(8), ticks(math.MaxUint32)}, {named(9), named(2, 4)},
	})
	if !bytes.Contains(p, []byte{0xa2, 0x83}) || !bytes.Contains(p, []byte{2, 1, 0x80, 2, 1, 0, 2, 1, 0}) {
		t.Errorf("% X", p[:40])
	}
	m, err := vendorclient.DecodeSNMP(p)
	if err != nil {
		t.Fatal(err)
	}
	want := []any{300, 1 << 40, math.MaxInt64, "M\xfcller ?", long, nil, nil, math.MaxUint32, named(2, 4).String()}
	for i, name := range m.Names {
		if m.Values[name] != want[i] {
			t.Errorf("%s: got %.20v, want %.20v", name, m.Values[name], want[i])
		}
	}
	if len(m.Names) != len(want) || m.ID != 128 {
		t.Errorf("%d values, id %d", len(m.Names), m.ID)
	}
}

// TestTrap compares a notification with one that was put together by hand.
func TestTrap(t *testing.T) {
	want := example(t, "30 57 02 01 01 04 06 70 75 62 6C 69 63 A7 4A 02 01 01 02 01 00 02 01 00 30 3F"+
		"30 0F 06 08 2B 06 01 02 01 01 03 00 43 03 01 E2 40"+
		"30 18 06 0A 2B 06 01 06 03 01 01 04 01 00 06 0A 2B 06 01 04 01 81 E4 0D 02 04"+
		"30 12 06 0C 2B 06 01 04 01 81 E4 0D 02 01 09 01 04 02 5B 5D")
	n := notices{uptime: 123456}
	n.add([]int{2, 4}, bind("[]", 2, 1, 9, 1))
	var all session.Shared
	if n.Move(&all); len(all.Messages) != 1 || !bytes.Equal(all.Messages[0].Payload, want) {
		t.Errorf("got % X", all.Messages)
	}
}

func FuzzRequest(f *testing.F) {
	for _, e := range examples {
		f.Add(example(f, e.bytes))
	}
	f.Add(vendorclient.EncodeSNMP(0xa5, 200, 0, "1.3.6", "1.3.6.1.4.1.29197.4.1.2"))
	f.Add(vendorclient.EncodeSNMP(0xa1, 200, 0, "2.5"))
	a := newAgent(member(3).options())
	f.Fuzz(func(t *testing.T, p []byte) {
		r, err := parse(p)
		if err != nil || r.kind == subscribe {
			return
		}
		answer := a.answer(r, api.Operator{})
		if answer == nil {
			return
		}
		if len(answer) > maxAnswer+len(p) {
			t.Fatalf("%d bytes are answered to %d", len(answer), len(p))
		}
		if _, err := vendorclient.DecodeSNMP(answer); err != nil && r.kind != set {
			t.Fatal(err)
		}
	})
}
