package resume

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A download is a stream whose client counts bytes.
type download struct {
	*owner
	src        *source
	link       *visit
	id, secret string
}

func newDownload(t *testing.T) *download {
	d := &download{owner: newOwner(t)}
	d.src, d.link = d.beginStream(true, time.Time{})
	header, _ := http1.Find(d.link.fields, Header)
	token := strings.Fields(string(header))
	d.id, d.secret = token[0], token[1]
	return d
}

func (d *download) ack(position any) bool {
	id, _ := parseID([]byte(d.id))
	r := parseByteResume(id, fmt.Append(nil, d.secret, " ack ", position))
	return r.Intent == Acknowledge && d.Acknowledge(&r)
}

// fill writes pieces of that size until the source is paused, or has written ten windows.
func (d *download) fill(size int) (written int) {
	for ; !d.src.isPaused && written < 10*testWindow; written += size {
		d.src.write(strings.Repeat("x", size))
	}
	return written
}

func TestAcknowledgedStreamSurvivesSilentCuts(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(50) {
		r, d := rand.New(rand.NewPCG(seed, 4)), newDownload(t)
		d.ack(0)
		var sent, got strings.Builder
		for range 100 {
			for n := r.IntN(100); n > 0 && !d.src.isPaused; n-- {
				piece := fmt.Sprintf("%*d", 10+r.IntN(500), sent.Len())
				sent.WriteString(piece)
				d.src.write(piece)
			}
			got.Write(d.link.body.Next(r.IntN(testWindow)))
			switch r.IntN(4) {
			case 0:
				d.ack(got.Len())
				continue
			case 1:
				d.ack(r.IntN(got.Len() + 1)) // a late one
			case 2:
				d.upgradeStream(d.src)
			}
			var result Result
			if d.link, result = d.request("/?"+Param+"="+d.id, fmt.Sprint(Header, ": ", d.secret, " ", got.Len())); result != Resumed || d.link.body.Len() > testWindow {
				t.Fatalf("seed %d: %v at %d of %d", seed, result, got.Len(), sent.Len())
			}
		}
		if got.String()+d.link.body.String() != sent.String() || sent.Len() < 10*testWindow {
			t.Fatalf(integrity.Marker+"seed %d: the client's bytes differ from the %d that were sent", seed, sent.Len())
		}
	}
}

func TestBackendIsPausedOnlyForAnAckThatIsDue(t *testing.T) {
	d := newDownload(t)
	sent := d.fill(100)
	if d.ack(sent+1) || d.ack("end") || d.ack("-1") || d.src.isPaused {
		t.Fatalf("an invalid acknowledgement was taken, or the backend is paused (%v) without any", d.src.isPaused)
	}
	for _, size := range []int{1, 100, 2 * testWindow} {
		d.ack(sent)
		n := d.fill(size)
		if sent += n; !d.src.isPaused || n < testWindow/4 {
			t.Errorf("writes of %d bytes: paused %v after %d", size, d.src.isPaused, n)
		}
	}
	if d.secret = d.id; d.ack(sent) || !d.src.isPaused {
		t.Error("an acknowledgement without the secret was taken")
	}
}

func TestPauseEndsWhenAcksCannotArrive(t *testing.T) {
	for name, event := range map[string]func(*download){
		"a drain":        func(d *download) { d.w.DrainBegun.Store(true) },
		"a removal":      func(d *download) { d.route.Retire(true) },
		"a long silence": func(d *download) { d.loop.Advance(testGrace + noticeTime); d.loop.Advance(testGrace + noticeTime) },
	} {
		d := newDownload(t)
		d.ack(0)
		d.fill(100)
		if d.loop.Advance(ackPoll); !d.src.isPaused {
			t.Fatal("the backend is not paused")
		}
		event(d)
		if d.loop.Advance(ackPoll); d.src.isPaused {
			t.Errorf("the backend is still paused after %s", name)
		}
	}
}

func TestMissingAcksPauseTheBackendOnlyOnce(t *testing.T) {
	d := newDownload(t)
	d.ack(0)
	sent := d.fill(100)
	var paused time.Duration
	for ; d.src.isPaused && paused < time.Hour; paused += ackPoll {
		d.loop.Advance(ackPoll)
	}
	if sent += d.fill(100); paused != testGrace || d.src.isPaused {
		t.Fatalf("paused for %v, and again: %v", paused, d.src.isPaused)
	}
	d.ack(sent)
	if d.fill(100); !d.src.isPaused {
		t.Error("a later acknowledgement does not protect the stream again")
	}
}

func TestFinishedStreamIsFreedOnceItHasArrived(t *testing.T) {
	d := newDownload(t)
	d.fill(100)
	if d.src.to.End(); d.budget.used == 0 || !d.ack("end") || d.budget.used != 0 || d.Len() != 0 {
		t.Errorf("by offset: %d bytes and %d sessions are left", d.budget.used, d.Len())
	}
	src, v := d.beginStream(false, time.Time{})
	src.write("data: last\n\n")
	src.to.End()
	r := parseEventID([]byte(dispatched(v.body.String())[0].id))
	s := d.streams[r.ID.Key]
	if s.Refused(&r, s.Verify(&r, "")); d.budget.used != 0 || d.Len() != 0 {
		t.Errorf("by event ID: %d bytes and %d sessions are left", d.budget.used, d.Len())
	}
}

func TestUnresumableStreamsAreCountedByReason(t *testing.T) {
	const events, lines, text = "Content-Type:text/event-stream", "Content-Type:application/x-ndjson", "Content-Type:text/plain"
	byID, byOffset, decoding := Candidate{GetsIDs: true}, Candidate{CountsBytes: true}, Candidate{CountsBytes: true, DecodesGzip: true}
	for _, c := range []struct {
		Candidate
		header, want string // want is "" for a response that is no stream
	}{
		{byID, events, "resumable"},
		{byID, events + "|Content-Encoding:gzip", "encoding"},
		{byID, lines, "client"},
		{byID, text, ""},
		{Candidate{}, events, "client"},
		{Candidate{GetsIDs: true, Status: 201}, events, "status"},
		{Candidate{CountsBytes: true, Status: 201}, text, "resumable"},
		{Candidate{CountsBytes: true, Status: 204}, text, ""},
		{Candidate{CountsBytes: true, Status: 500}, lines, "status"},
		{Candidate{CountsBytes: true, IsUploading: true}, lines, "upload"},
		{byOffset, text + "|Content-Length:5", ""},
		{byOffset, text + "|Cache-Control:max-age=0|Expires:0", "resumable"},
		{byOffset, text + "|Cache-Control:public, max-age=5", "cacheable"},
		{byOffset, text + "|ETag:x", "cacheable"},
		{byOffset, text + "|ETag:x|Cache-Control:no-store", "resumable"},
		{byOffset, text + "|Trailer:Digest", "trailers"},
		{byOffset, "Content-Type:application/grpc+proto", "trailers"},
		{byOffset, lines + "|Content-Encoding:gzip", "encoding"},
		{decoding, lines + "|Content-Encoding:gzip", "resumable"},
		{decoding, lines + "|Content-Encoding:gzip|Content-Encoding:br", "encoding"},
	} {
		for line := range strings.SplitSeq(c.header, "|") {
			name, value, _ := strings.Cut(line, ":")
			c.Fields = append(c.Fields, http1.Field{Name: []byte(name), Value: []byte(value)})
		}
		var stats, upgraded Stats
		var got string
		if c.Status = cmp.Or(c.Status, 200); c.Qualifies(&stats) {
			got = "resumable"
		}
		upgraded.Restore(new(stats.Snapshot()))
		for why := range NumObstacles {
			got += strings.Repeat(why.String(), int(upgraded.Unresumable[why].Load()))
		}
		if got != c.want {
			t.Errorf("%d %s: got %q, want %q", c.Status, c.header, got, c.want)
		}
	}
	o := newOwner(t)
	src, _ := o.beginStream(false, time.Time{})
	src.write("id: 1\ndata: a\n\n")
	src.write("id: 2\ndata: b\n\n")
	if n := o.options.Stats.Unresumable[BackendIDs].Load(); n != 1 {
		t.Errorf("a stream with the backend's IDs is counted %d times", n)
	}
}
