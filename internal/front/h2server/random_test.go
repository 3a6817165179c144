package h2server

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// Whatever the order in which requests come, the pieces they are cut into, the windows of both sides
// and the way a handler frames its answer: each client gets its own content back.
func TestRandomRequests(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { randomRequests(t, rand.New(rand.NewPCG(seed, 1))) })
	}
}

// An upload is one request under way.
type upload struct {
	stream   uint32
	body     string
	left     string
	trailers bool
	done     bool
}

func randomRequests(t *testing.T, random *rand.Rand) {
	r := newRig(t, func(h *served) { echo(h, random) })
	r.rand = random
	if random.IntN(2) == 0 {
		r.conn.HighWater = 1 << random.IntN(17)
	}
	var all []*upload
	for i := range 1 + random.IntN(12) {
		u := &upload{stream: uint32(2*i + 1), body: repeat(random.IntN(1 << random.IntN(19)))}
		all = append(all, u)
		u.left = u.body
		fields := []string{":method", "POST", ":scheme", "https", ":authority", "host", ":path", fmt.Sprintf("/%d", u.stream)}
		if random.IntN(3) == 0 {
			fields = append(fields, "content-length", fmt.Sprint(len(u.body)))
		} else {
			u.trailers = random.IntN(3) == 0
		}
		if u.done = len(u.body) == 0 && !u.trailers; !u.done && random.IntN(3) == 0 {
			fields = append(fields, "cookie", "a=b", "cookie", "c=d")
		}
		r.ask(u.stream, u.done, fields...)
		if random.IntN(2) == 0 {
			r.say()
		}
	}
	r.say()
	for range 100_000 {
		if r.conn.Full {
			r.conn.Drain()
		}
		u := all[random.IntN(len(all))]
		r.proceed(u)
		for _, stream := range []uint32{0, u.stream} { // as it reads
			if random.IntN(3) > 0 && r.broken == nil && !(stream > 0 && r.answer(stream).ended) {
				_ = r.framer.WriteWindowUpdate(stream, uint32(1+random.IntN(60_000)))
			}
		}
		r.say()
		if r.finished(all) {
			break
		}
	}
	for _, u := range all {
		r.want(u.stream, "200", u.body)
		if got := r.answer(u.stream).header("x-trailer"); u.trailers != (got == "yes") {
			t.Errorf("stream %d: trailers %v, told of %q", u.stream, u.trailers, got)
		}
	}
	for _, h := range r.opened {
		if h.closed != 1 || h.err != nil {
			t.Errorf("stream %d: Closed came %d times, %v", h.id, h.closed, h.err)
		}
	}
	if c := r.conn.Handler.(*Conn); r.broken != nil || len(c.streams) != 0 || c.active != 0 || c.queued != 0 || c.growth != 0 || len(c.waiting) != 0 {
		t.Errorf("left over: %v, %d streams, %d active, %d queued, %d growth, %d waiting", r.broken, len(c.streams), c.active, c.queued, c.growth, len(c.waiting))
	}
}

func (r *rig) finished(all []*upload) bool {
	for _, u := range all {
		if a := r.answer(u.stream); !u.done || !a.ended && !a.reset {
			return false
		}
	}
	return true
}

// proceed sends a frame of u, as far as the windows let it.
func (r *rig) proceed(u *upload) {
	a := r.answer(u.stream)
	padding := r.rand.IntN(2) * r.rand.IntN(100)
	n := min(len(u.left), a.window-padding-1, r.window-padding-1, 1+r.rand.IntN(http2.MinFrame-200))
	if u.done || n < 0 || n == 0 && len(u.left) > 0 || a.reset {
		return
	}
	u.done = n == len(u.left) && !u.trailers
	if padding > 0 {
		_ = r.framer.WriteDataPadded(u.stream, u.done, []byte(u.left[:n]), make([]byte, padding))
		padding++
	} else {
		_ = r.framer.WriteData(u.stream, u.done, []byte(u.left[:n]))
	}
	a.window -= n + padding
	r.window -= n + padding
	if u.left = u.left[n:]; u.left == "" && !u.done {
		u.done = true
		r.ask(u.stream, true, "x-trailer", "yes")
	}
}

// echo answers with the content of the request in one of the ways that HTTP/1.1 has.
func echo(h *served, random *rand.Rand) {
	write := func(s string) {
		for len(s) > 0 {
			n := 1 + random.IntN(min(len(s), 1<<random.IntN(18)))
			h.Write([]byte(s[:n]))
			s = s[n:]
		}
	}
	if random.IntN(4) == 0 {
		write("HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n")
	}
	trailer := ""
	if strings.Contains(string(h.ending), "X-Trailer: yes\r\n") {
		trailer = "X-Trailer: yes\r\n"
	}
	body := string(h.content)
	switch random.IntN(3) {
	case 0:
		write(fmt.Sprintf("HTTP/1.1 200 OK\r\n%sContent-Length: %d\r\n\r\n%s", trailer, len(body), body))
	case 1:
		write(fmt.Sprintf("HTTP/1.1 200 OK\r\nConnection: close\r\n%s\r\n%s", trailer, body))
	default:
		text := "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
		for len(body) > 0 {
			n := 1 + random.IntN(len(body))
			text += fmt.Sprintf("%x\r\n%s\r\n", n, body[:n])
			body = body[n:]
		}
		write(text + "0\r\n" + trailer + "\r\n")
	}
	h.Close()
}
