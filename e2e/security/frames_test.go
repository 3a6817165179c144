//go:build linux

package security

import (
	"bytes"
	"encoding/binary"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// header is the head of a masked frame with any first byte and any declared
// length; the mask is zero.
func header(first byte, length uint64) []byte {
	b := []byte{first, 0x80}
	switch {
	case length < 126:
		b[1] |= byte(length)
	case length < 1<<16:
		b[1] |= 126
		b = binary.BigEndian.AppendUint16(b, uint16(length))
	default:
		b[1] |= 127
		b = binary.BigEndian.AppendUint64(b, length)
	}
	return append(b, 0, 0, 0, 0)
}

// TestFrameAbuse: frames that lie about their length or
// break the rules are answered with the right close code at once, and cost
// neither memory nor the other clients.
func TestFrameAbuse(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1})
	f.Start()
	m := f.Members[0]
	c := harness.NewCrowd(t, f, 10)
	quiet := m.Resident()
	began := time.Now()
	const rounds = 20
	for _, a := range []struct {
		name  string
		bytes []byte
		code  int
	}{
		{"2^63-1 bytes", header(0x82, 1<<63-1), 1009},
		{"highest bit set", header(0x82, 1<<63|5), 1002},
		{"all bits set", header(0x82, 1<<64-1), 1002},
		{"2^40 bytes", header(0x82, 1<<40), 1009},
		{"one byte over the default limit", header(0x82, 128<<10+1), 1009},
		{"close of 126 bytes", header(0x88, 126), 1002},
		{"ping of 65536 bytes", header(0x89, 1<<16), 1002},
		{"ping in fragments", header(0x09, 1), 1002},
		{"reserved bit", header(0xC2, 1), 1002},
		{"reserved opcode", header(0x83, 1), 1002},
		{"continuation of nothing", header(0x80, 1), 1002},
		{"text within a message", append(header(0x01, 0), header(0x81, 0)...), 1002},
		{"unmasked", []byte{0x81, 0x01, 'a'}, 1002},
		{"bad UTF-8 at the end of a message", append(append(header(0x81, 60001), bytes.Repeat([]byte("a"), 60000)...), 0xff), 1007},
		{"half a character, then another frame", append(append(header(0x01, 1), 0xe2), append(header(0x80, 1), 'a')...), 1007},
		{"close code 1005", append(header(0x88, 2), 0x03, 0xed), 1002},
		{"close of one byte", append(header(0x88, 1), 0x03), 1002},
	} {
		t.Run(a.name, func(t *testing.T) {
			for i := range rounds {
				w, err := harness.Open(harness.From(f.Network, i), m.Addr(), m.URI())
				if err != nil {
					t.Fatal(err)
				}
				_, _ = w.Write(a.bytes)
				if code := harness.CloseCode(w); code != a.code {
					t.Errorf("ended with %d, want %d", code, a.code)
				}
				w.Close()
			}
		})
	}
	c.Speak()
	c.Settle(harness.Patience, "bystanders")
	if n := len(c.Since(began).Ends); n > 0 {
		t.Errorf("%d bystanders lost their connection", n)
	}
	grown := m.Resident() - quiet
	if grown > slack {
		t.Errorf("resident memory grew by %d MiB", grown/harness.Mib)
	}
	t.Logf("17 kinds of bad frames, %d connections each: RSS %+.1f MiB, 0 bystanders lost", rounds, harness.MibOf(grown))
}
