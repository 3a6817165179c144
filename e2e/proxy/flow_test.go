//go:build linux

package proxy

import (
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// bulkChunks are 200 MB.
const bulkChunks = 200_000_000/harness.Chunk + 1

// TestProxyCarriesLongStreams moves 200 MB to the back end, 200 MB from it, and both at
// once, and compares checksums at both ends.
func TestProxyCarriesLongStreams(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	r := harness.NewRig(t, 1)
	back := harness.NewServer(t, r.Network+".240", harness.BulkServer)
	m := r.Run(0, harness.ProxyTo("/p", "tcp://"+back.Addr))
	want := harness.Wanted(bulkChunks)
	before := m.Resident()
	highest := m.Peak()
	for _, way := range []string{"up", "down", "both"} {
		t.Run(way, func(t *testing.T) {
			began, cpu := time.Now(), m.CPU()
			c := m.Connect(t, "/p")
			var line string
			var y harness.Tally
			var err error
			switch way {
			case "up":
				c.Send(harness.OpText, fmt.Appendf(nil, "sink %d\n", want.N))
				if err = c.SendParts(bulkChunks); err == nil {
					line, err = c.Line(nil)
				}
				y = want
			case "down":
				c.Send(harness.OpText, fmt.Appendf(nil, "source %d\n", bulkChunks))
				y, _, err = c.Take(want.N)
				line = fmt.Sprintf("%d %d", want.N, want.Sum)
			case "both":
				c.Send(harness.OpText, fmt.Appendf(nil, "both %d\n", bulkChunks))
				sent := make(chan error, 1)
				go func() { sent <- c.SendParts(bulkChunks) }()
				var rest []byte
				if y, rest, err = c.Take(want.N); err == nil {
					line, err = c.Line(rest)
				}
				if e := <-sent; e != nil {
					err = e
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprintf("%d %d", want.N, want.Sum); y != want || line != got {
				t.Errorf(integrity.Marker+"down %+v, up %s; want %+v", y, line, want)
			}
			took := time.Since(began)
			t.Logf("200 MB in %.2f s (%.0f MB/s), %.2f s of the member's CPU", took.Seconds(), float64(want.N)/1e6/took.Seconds(), (m.CPU() - cpu).Seconds())
		})
	}
	grown := highest() - before
	t.Logf("resident memory grew from %d KiB by %d KiB", before>>10, grown>>10)
	if grown > 24<<20 {
		t.Errorf("resident memory grew by %d KiB over 800 MB", grown>>10)
	}
}

// TestProxyWithStoppedPeers lets fast senders meet receivers that do not read, in
// both directions: each pair may hold the pending bytes that are configured
// and what the kernel's buffers take, and nothing else.
func TestProxyWithStoppedPeers(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	const pairs, pending, want = 40, 64000, 32 << 20
	r := harness.NewRig(t, 1)
	back := harness.NewServer(t, r.Network+".240", harness.BulkServer)
	m := r.Run(0, harness.ProxyTo("/p", "tcp://"+back.Addr, "maximum.pending.bytes", harness.Itoa(pending)))
	warm := m.Connect(t, "/p")
	warm.Send(harness.OpText, []byte("sink 1\nx"))
	if _, err := warm.Line(nil); err != nil {
		t.Fatal(err)
	}
	for _, way := range []string{"up", "down"} {
		before := m.Resident()
		var accepted sync.Map
		var wg sync.WaitGroup
		var all []*harness.WSConn
		for i := range pairs {
			c := m.Connect(t, "/p")
			all = append(all, c)
			if way == "down" {
				c.Conn.(*net.TCPConn).SetReadBuffer(16 << 10)
				c.Send(harness.OpText, fmt.Appendf(nil, "source %d\n", want/harness.Chunk))
				continue
			}
			c.Conn.(*net.TCPConn).SetWriteBuffer(16 << 10)
			c.Send(harness.OpText, []byte("stop\n"))
			wg.Go(func() {
				n := 0
				p := harness.Frame(2, harness.Part(0))
				_ = c.SetWriteDeadline(time.Now().Add(2 * time.Second))
				for n < want {
					k, err := c.Write(p)
					n += k
					if err != nil {
						break
					}
				}
				accepted.Store(i, n)
			})
		}
		wg.Wait()
		// The down direction has nobody to wait for: its end is that nothing
		// moves any more.
		last := int64(-1)
		harness.Eventually(t, harness.Patience, func() bool {
			now := m.Resident()
			still := now == last
			last = now
			if !still {
				time.Sleep(200 * time.Millisecond)
			}
			return still
		}, "memory of the member does not settle")
		grown := last - before
		most := 0
		accepted.Range(func(_, n any) bool { most = max(most, n.(int)); return true })
		t.Logf("%s: %d stopped pairs cost %d KiB resident, %d KiB each; a sender got rid of at most %d KiB", way, pairs, grown>>10, grown>>10/pairs, most>>10)
		if limit := int64(pairs*(2*pending+64<<10) + 16<<20); grown > limit {
			t.Errorf("%s: resident memory grew by %d KiB, want at most %d: twice the pending bytes and a read for each pair", way, grown>>10, limit>>10)
		}
		if most >= want {
			t.Errorf("%s: a sender was never held back", way)
		}
		if way == "down" {
			// Nothing may be lost when the client reads after all.
			y, _, err := all[0].Take(want)
			if err != nil || y != harness.Wanted(want/harness.Chunk) {
				t.Errorf("%sread late: %+v, %v", integrity.MarkRead(err), y, err)
			}
		}
		for _, c := range all {
			c.Close()
		}
	}
}

// slowMiB is what goes through a receiver of 10 MB/s: with KZFAST_E2E_FULL set
// one GiB, for which 100 s go by.
func slowMiB() int64 {
	if os.Getenv("KZFAST_E2E_FULL") != "" {
		return 1 << 10
	}
	return 64
}

// mostSpare is what a member may keep for its next turns, in bytes, however
// much goes through it: two loops with 32 chunks of at most 128 KiB each, half
// as much garbage, and as much again for what the runtime has not given back.
const mostSpare = 24 << 20

// TestProxyWithSlowPeers limits one end to 10 MB/s: the resident memory stays flat.
func TestProxyWithSlowPeers(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	const rate = 10_000_000
	total := slowMiB() << 20
	r := harness.NewRig(t, 1)
	back := harness.NewServer(t, r.Network+".240", harness.BulkServer)
	m := r.Run(0, harness.ProxyTo("/p", "tcp://"+back.Addr))
	warm := m.Connect(t, "/p")
	warm.Send(harness.OpText, []byte("source 32\n"))
	warm.Take(1 << 20)
	warm.Close()
	before := m.Resident()
	highest := m.Peak()
	var wg sync.WaitGroup
	wg.Go(func() { // a slow back end
		c := m.Connect(t, "/p")
		c.Send(harness.OpText, fmt.Appendf(nil, "slow %d\n", rate))
		for i := range int(total / harness.Chunk) {
			_ = c.SetWriteDeadline(time.Now().Add(harness.Patience))
			if _, err := c.Write(harness.Frame(2, harness.Part(i))); err != nil {
				t.Errorf("slow back end: chunk %d: %v", i, err)
				return
			}
		}
		c.Send(harness.OpText, []byte("<end of all>"+strings.Repeat(" ", rate/100)))
		if line, err := c.Line(nil); err != nil || line != fmt.Sprint(total) {
			t.Errorf("%sslow back end: got %q, %v; want %d bytes", integrity.MarkRead(err), line, err, total)
		}
	})
	wg.Go(func() { // a slow client
		c := m.Connect(t, "/p")
		c.Conn.(*net.TCPConn).SetReadBuffer(64 << 10)
		c.Send(harness.OpText, fmt.Appendf(nil, "source %d\n", total/harness.Chunk))
		var y harness.Tally
		began := time.Now()
		for y.N < total {
			_ = c.SetReadDeadline(time.Now().Add(harness.Patience))
			p, err := c.Next()
			if err != nil {
				t.Errorf("slow client: after %d bytes: %v", y.N, err)
				return
			}
			y.Add(p)
			if ahead := time.Duration(float64(y.N)/rate*float64(time.Second)) - time.Since(began); ahead > 0 {
				time.Sleep(ahead)
			}
		}
		if want := harness.Wanted(int(total / harness.Chunk)); y != want {
			t.Errorf("slow client: %+v, want %+v", y, want)
		}
	})
	wg.Wait()
	grown := highest() - before
	t.Logf("%d MiB each way at 10 MB/s: resident memory grew from %d KiB by %d KiB", total>>20, before>>10, grown>>10)
	if grown > mostSpare {
		t.Errorf("resident memory grew by %d KiB: not flat", grown>>10)
	}
}
