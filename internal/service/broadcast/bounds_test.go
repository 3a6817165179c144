package broadcast

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// Feeds of several protocols, whose reads end anywhere: the messages are those that were sent.
func TestReadsEndAnywhere(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for _, tt := range []struct {
		name   string
		bounds Bounds
		frame  func(s string) string
	}{
		{"lines", Bounds{End: "\n"}, func(s string) string { return s + "\n" }},
		{"lines of telnet", Bounds{End: "\r\n"}, func(s string) string { return s + "\r\n" }},
		{"STOMP", Bounds{End: "\x00"}, func(s string) string { return "MESSAGE\ndestination:/a\n\n" + s + "\x00" }},
		{"event stream", Bounds{End: "\n\n"}, func(s string) string { return "data:" + s + "\n\n" }},
		{"HL7", Bounds{End: "\x1c\r"}, func(s string) string { return "\x0b" + s + "\x1c\r" }},
		{"length of 4 bytes", Bounds{Length: 4}, func(s string) string { return string(binary.BigEndian.AppendUint32(nil, uint32(len(s)))) + s }},
		{"length of 2 bytes", Bounds{Length: 2}, func(s string) string { return string(binary.BigEndian.AppendUint16(nil, uint16(len(s)))) + s }},
	} {
		for _, longest := range []int{3, 100, 5000} {
			var sent, got []string
			for i := range 1000 {
				sent = append(sent, tt.frame(fmt.Sprintf(`{"seq":%d,"x":"%0*d"}`, i, r.IntN(longest), 0)))
			}
			var c splitter
			for p := []byte(strings.Join(sent, "")); len(p) > 0; {
				n := min(len(p), 1+r.IntN(longest))
				if err := c.split(tt.bounds, p[:n], 1<<16, func(m []byte) { got = append(got, string(m)) }); err != nil {
					t.Fatal(err)
				}
				p = p[n:]
			}
			if !slices.Equal(got, sent) || c.rest != nil {
				t.Errorf("%s, reads of up to %d bytes: %d messages of %d, %d bytes left", tt.name, longest, len(got), len(sent), len(c.rest))
			}
		}
	}
}

// A message that does not end, or says that it is too long, ends the connection.
func TestMessageWithoutEnd(t *testing.T) {
	for _, tt := range []struct {
		bounds Bounds
		says   string
	}{{Bounds{End: "\n"}, strings.Repeat("x", 101)}, {Bounds{Length: 4}, "\x00\x00\x01\x00"}} {
		var c splitter
		if err := c.split(tt.bounds, []byte(tt.says), 100, func([]byte) {}); err == nil || !strings.Contains(err.Error(), "kz:message.end") {
			t.Errorf("%+v: %v", tt.bounds, err)
		}
	}
}

// Clients get the messages of a back end with bounds, also one that a reload cuts in two. A reload that changes the
// bounds connects anew, as nobody knows where a message begins.
func TestBoundsOfABackEnd(t *testing.T) {
	o := Options{Bounds: Bounds{End: "\n"}}
	r := newRig(t, 1, o)
	b := r.start()
	c := r.open(0)
	b.Says("one\ntwo\nth")
	r.settle()
	c.hears(t, "the client", "one\n,two\n")
	r, p := r.reload(1, o, c)
	p.Conns[0].Says("ree\nfour")
	r.settle()
	c.hears(t, "after a reload, the client", "one\n,two\n three\n")
	if r, _ = r.reload(1, Options{Bounds: Bounds{Length: 4}}, c); len(r.loops[0].Dials) != 1 {
		t.Error("the back end has other bounds, and is not connected anew")
	}
}

// Who cuts lines in two is told so once, and nobody else.
func TestTornLinesAreNoticed(t *testing.T) {
	feed := func(reads ...string) (told []string) {
		var r tearDetector
		for range 200 {
			for _, p := range reads {
				if end := r.observe([]byte(p)); end != "" {
					told = append(told, end)
				}
			}
		}
		return told
	}
	for name, tt := range map[string]struct{ reads, want []string }{
		"lines":            {[]string{"a\n", "b\nc\n"}, nil},
		"torn lines":       {[]string{"a\n", "b\n", "c\nd", "e\n"}, []string{"\n"}},
		"torn STOMP":       {[]string{"a\n\nb\x00", "a\n\nb\x00a\n"}, nil}, // ends like lines
		"another protocol": {[]string{"a", "bc"}, nil},
	} {
		if got := feed(tt.reads...); !slices.Equal(got, tt.want) {
			t.Errorf("%s: told %q, want %q", name, got, tt.want)
		}
	}
}
