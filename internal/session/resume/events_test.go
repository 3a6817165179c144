package resume

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// numbering is an [eventSink] whose IDs count the events.
type numbering struct {
	strings.Builder
	ids int
}

func (n *numbering) writeEvent(p []byte, _ bool)     { n.Write(p) }
func (n *numbering) writeKeepAlive(p []byte, _ bool) { n.Write(p) }

func (n *numbering) endWithID(eol string) {
	n.ids++
	fmt.Fprintf(n, "id: #%d%s%s", n.ids, eol, eol)
}

func numbered(pieces ...string) string {
	var p eventParser
	var out numbering
	for _, piece := range pieces {
		p.parse([]byte(piece), &out)
	}
	return out.String()
}

func TestEventsGetAnIDAsTheirLastLine(t *testing.T) {
	for _, c := range []struct{ name, in, want string }{
		{"LF", "data: a\n\nevent: x\ndata: b\ndata\n\n", "data: a\nid: #1\n\nevent: x\ndata: b\ndata\nid: #2\n\n"},
		{"CRLF", "data: a\r\n\r\ndata: b\r\n\r\n", "data: a\r\nid: #1\r\n\r\ndata: b\r\nid: #2\r\n\r\n"},
		{"CR", "data: a\r\rdata: b\r\r", "data: a\rid: #1\n\ndata: b\rid: #2\n\n"},
		{"BOM", bom + "data: a\n\n", bom + "data: a\nid: #1\n\n"},
		{"half a BOM", bom[:2] + "data: a\n\n", bom[:2] + "data: a\n\n"},
		{"no ID without data", "retry: 5\n\n: hi\n\ndatas: a\n\ndat\n\n", "retry: 5\n\n: hi\n\ndatas: a\n\ndat\n\n"},
		{"keep-alives lose their blank line", "data: a\n\n: ping\n\n\n: ping\r\n\r\ndata: b\n\n", "data: a\nid: #1\n\n: ping\n: ping\r\ndata: b\nid: #2\n\n"},
		{"a block without data keeps its end", "data: a\n\nevent: x\n\ndata: b\n\n", "data: a\nid: #1\n\nevent: x\n\ndata: b\nid: #2\n\n"},
		{"the backend's IDs", "data: a\nid: 7\n\n: ping\n\ndata: b\r\n\r\n", "data: a\nid: 7\n\n: ping\n\ndata: b\r\n\r\n"},
		{"the backend begins with IDs later", "data: a\n\nid\ndata: b\n\ndata: c\n\n", "data: a\nid: #1\n\nid\ndata: b\n\ndata: c\n\n"},
		{"an unfinished event", "data: a\n\ndata: [DONE]\n", "data: a\nid: #1\n\ndata: [DONE]\n"},
	} {
		if got := numbered(c.in); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

type event struct{ kind, data, id string }

var lineEnds = regexp.MustCompile("\r\n|\r|\n")

// dispatched returns the events of a stream as the HTML standard interprets it.
func dispatched(stream string) (events []event) {
	lines := lineEnds.Split(strings.TrimPrefix(stream, bom), -1)
	var e event
	for _, line := range lines[:len(lines)-1] {
		name, value, _ := strings.Cut(line, ":")
		switch value = strings.TrimPrefix(value, " "); {
		case line == "":
			if e.data != "" {
				events = append(events, e)
			}
			e = event{id: e.id}
		case name == "data":
			e.data += value + "\n"
		case name == "event":
			e.kind = value
		case name == "id":
			e.id = value
		}
	}
	return events
}

func randomEvents(r *rand.Rand, pieces int, more ...string) string {
	words := append([]string{"data", "data: x", "data:y", "event: e", ": ping", ":", "retry: 1", "dat", "\n", "\n", "\n\n", "\n\n", "\r", "\r\n", "\r\n\r\n"}, more...)
	var text strings.Builder
	for range pieces {
		text.WriteString(words[r.IntN(len(words))])
	}
	return text.String()
}

func checkEvents(t *testing.T, in string) {
	t.Helper()
	whole := numbered(in)
	for i := range len(in) {
		if got := numbered(in[:i], in[i:]); got != whole {
			t.Fatalf("%q split at %d gives %q, and whole %q", in, i, got, whole)
		}
	}
	var single []string
	for i := range len(in) {
		single = append(single, in[i:i+1])
	}
	if got := numbered(single...); got != whole {
		t.Fatalf("%q byte by byte gives %q, and whole %q", in, got, whole)
	}
	got, want := dispatched(whole), dispatched(in)
	for i := range got {
		if got[i].id == fmt.Sprint("#", i+1) && i < len(want) && want[i].id == "" {
			got[i].id = ""
		} else if i < len(want) && want[i].id == "" && !strings.Contains(in, "id") {
			t.Fatalf("event %d of %q has the ID %q", i, in, got[i].id)
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%q becomes %q: events %q, want %q", in, whole, got, want)
	}
}

func TestEventsAreTheSameAtEverySplit(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 2))
		checkEvents(t, randomEvents(r, 25, []string{bom, "id: 7", "id"}[:seed%4]...))
	}
}

func FuzzEvents(f *testing.F) {
	f.Add("data: a\r\n\r\n: ping\n\nid: 1\rdata\r\r")
	f.Add(bom + "data\n\n")
	f.Fuzz(func(t *testing.T, in string) { checkEvents(t, in[:min(len(in), 300)]) })
}
