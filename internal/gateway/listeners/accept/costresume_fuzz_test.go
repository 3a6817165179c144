package accept

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/cost"
	"github.com/kzfast/kzfast/wsproto"
)

// A resumable is a session as its client knows it.
type resumable struct {
	id, secret string
	client     *fakeConn
	backend    *fakeConn // of a stream
}

var (
	streamHeader = regexp.MustCompile(`Kz-Session: (\S+) (\S+)`)
	greeting     = regexp.MustCompile(`Sword (\S+) (\S+)`)
	handshake    = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="
)

// beginStream opens a stream that continues by byte offset. It skips the test if lines make the request invalid.
func (r *rig) beginStream(lines ...string) resumable {
	c := r.connect()
	r.send(c, []byte(get("/stream/", append(lines, "Kz-Session: stream")...)))
	b := r.backend.asked
	if b == nil {
		r.t.Skipf("the request got %.40q", c.text())
	}
	r.backend.asked, r.backend.received = nil, r.backend.received[:0]
	b.Says("HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\nTransfer-Encoding: chunked\r\n\r\n")
	m := streamHeader.FindSubmatch(c.text())
	if m == nil {
		r.t.Fatalf("no session in %q", c.text())
	}
	return resumable{id: string(m[1]), secret: string(m[2]), client: c, backend: b}
}

// write has the backend send count chunks of size bytes.
func (s resumable) write(count, size int) {
	s.backend.Says(strings.Repeat(fmt.Sprintf("%x\r\n%s\r\n", size, strings.Repeat("x", size)), count))
}

func (s resumable) ack(position int) string {
	return get("/stream/?.kresume="+s.id, fmt.Sprintf("Kz-Session: %s ack %d", s.secret, position))
}

func (r *rig) beginSocket() resumable {
	c := r.connect()
	r.send(c, []byte(get("/socket", handshake, "Kz-Session: word")))
	m := greeting.FindSubmatch(c.text())
	if m == nil {
		r.t.Fatalf("no greeting in %q", c.text())
	}
	return resumable{id: string(m[2]), secret: string(m[1]), client: c}
}

// FuzzCostResumption sends IDs, secrets, acknowledgements, event IDs and control messages, valid or not, to live sessions.
func FuzzCostResumption(f *testing.F) {
	cost.Seed(f, 100)
	dir := siteDir(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		recipe, r := cost.NewRecipe(data), newRig(t, dir)
		r.warmUp()
		if recipe.Bool() {
			r.checkStreamRequests(recipe)
		} else {
			r.checkControlMessages(recipe)
		}
	})
}

func (r *rig) checkStreamRequests(recipe *cost.Recipe) {
	s, size := r.beginStream("Cookie: sid=1"), recipe.Count(1<<10)
	count := recipe.Count(testWindow / 2 / (size + 4))
	s.write(count, size)
	words := []string{s.id, s.secret, " ", ".", "ack ", "end", "cancel", "stream", "kz.", "0", "9", "A"}
	var text []byte
	for range recipe.Count(4) {
		if recipe.Bool() {
			first, step := recipe.Intn(count*size+2), recipe.Count(count*size)-1
			for i := range recipe.Count(300) {
				text = append(text, s.ack(first+i*step)...)
			}
			continue
		}
		query := recipe.Pick(".kresume="+s.id, "", "lastEventId=") + string(recipe.Text(4<<10, append(words, queryWords...)...))
		line := recipe.Pick("Kz-Session: ", "Last-Event-ID: ", "Kz-Decodes: ", "Mcp-Protocol-Version: ") + string(recipe.Text(16<<10, words...))
		one := get("/stream/?"+query, line)
		text = append(text, strings.Repeat(one, recipe.Count(min(readSize/len(one), 300)))...)
	}
	// Acknowledgements pay for a pass over the history with each sixteenth of the window that they free.
	input, readSize, before := bytes.Clone(text), chooseReadSize(recipe), len(r.statuses)
	used := cost.Measure(func() { r.exchange(r.connect(), input, readSize) })
	limit := limitOf(len(r.statuses)-before, len(text), readSize)
	limit.Fixed.Steps += int64(count * (1 + count*size/(testWindow/16)) * stepsPerWrite)
	if limit.Verify(r.t, len(text), used); r.t.Failed() {
		r.t.Fatalf("%d writes of %d bytes, then in reads of %d bytes: %s", count, size, readSize, abridged(text))
	}
}

// stepsPerWrite is what a pass over the history of a stream takes for each write of the backend.
const stepsPerWrite = 30

func (r *rig) checkControlMessages(recipe *cost.Recipe) {
	s := r.beginSocket()
	c, messages := s.client, 0
	var text []byte
	add := func(message string) {
		text, messages = wsproto.AppendMaskedFrame(text, wsproto.OpText, []byte(message), [4]byte{1, 2, 3, 4}), messages+1
	}
	if recipe.Intn(4) == 3 {
		c, text = r.connect(), []byte(get("/socket", handshake, "Kz-Session: word."+s.id))
		add("\uf0ffC" + s.secret + " 1 0")
	}
	for i := 0; i < 8 && recipe.More() && len(text) < 2*readSize; i++ {
		count, first, step := recipe.Count(4000), recipe.Count(4000)-1, recipe.Intn(2)
		tag, other := "\uf0ff"+recipe.Pick("A", "A", "Q", "Q", "E", "C", "X")+s.secret+" ", recipe.Text(readSize/count, "\uf0ff", "A", s.secret, " ", "0", "9")
		for n, kind := 0, recipe.Intn(4); n < count; n++ {
			add([...]string{"a", fmt.Sprint(tag, first+n*step), string(other), tag + string(other)}[kind])
		}
	}
	size := chooseReadSize(recipe)
	limit := limitOf(0, len(text), size)
	limit.PerByte.Steps, limit.Fixed.Steps = 4, limit.Fixed.Steps+int64(messages)*stepsPerMessage
	limit.Check(r.t, len(text), func() { r.exchange(c, text, size) })
}

// stepsPerMessage covers a message with its echo, or a control message with its reply.
const stepsPerMessage = 200
