//go:build linux

package security

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// What may be resident is what is queued, as much again that the collector has
// not come to yet, and a constant.
const (
	collected = 2
	slack     = 24 * harness.Mib
)

// flood is a client that sends 64 KiB messages and never reads, until the
// member does not take more for a second or it has sent enough.
func flood(c *harness.WSConn, enough int) (sent int, err error) {
	message := harness.Frame(2, make([]byte, 64<<10))
	for sent < enough {
		_ = c.SetWriteDeadline(time.Now().Add(time.Second))
		n, err := c.Write(message)
		sent += n
		if err != nil {
			return sent, err
		}
	}
	return sent, nil
}

// TestClientThatNeverReads: echo clients that send and never
// read are not read from, and cost no more than the configured limit each.
func TestClientThatNeverReads(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	const floods, limit, enough = 40, 256 << 10, 24 * harness.Mib
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1, Echo: []harness.Setting{{Name: "kz:maximum.pending.bytes", Text: "256k"}}})
	f.Start()
	m := f.Members[0]
	c := harness.NewCrowd(t, f, 20)
	quiet := m.Resident()

	sent, stuck := 0, 0
	results := make(chan bool, floods)
	amounts := make(chan int, floods)
	began := time.Now()
	for i := range floods {
		w, err := harness.Open(harness.From(f.Network, i), m.Addr(), m.URI())
		if err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		go func() {
			n, err := flood(w, enough)
			amounts <- n
			results <- err != nil && !harness.Ended(err)
		}()
	}
	height, rounds := quiet, 0
	for len(results) < floods {
		height = max(height, m.Resident())
		c.Speak()
		c.Settle(harness.Patience, "bystanders")
		rounds++
		if time.Since(began) > harness.Patience {
			t.Fatal("the floods do not end")
		}
	}
	for range floods {
		sent += <-amounts
		if <-results {
			stuck++
		}
	}
	height = max(height, m.Resident())
	if grown := height - quiet; grown > collected*floods*limit+slack {
		t.Errorf("resident memory grew by %d MiB, over %d x %d x %d KiB and %d MiB", grown/harness.Mib, collected, floods, limit>>10, slack/harness.Mib)
	}
	if stuck < floods {
		t.Errorf("%d of %d floods were held back, want all", stuck, floods)
	}
	if n := len(c.Since(began).Ends); n > 0 {
		t.Errorf("%d bystanders lost their connection", n)
	}
	t.Logf("%d echo clients that never read, limit %d KiB each: %d MiB sent until held back, RSS %.1f -> %.1f MiB; 20 bystanders echoed %d times, 0 lost",
		floods, limit>>10, sent/harness.Mib, harness.MibOf(quiet), harness.MibOf(height), rounds)
}

// TestSlowSubscribers: subscribers of a broadcast that stop reading
// are cut at the limit, the default of 16 MB. Until then they wait for the same
// bytes, which are there once: what 300 of them cost is far less than 300 times the
// limit, and a subscriber that reads gets everything.
func TestSlowSubscribers(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	const subscribers, amount, most = 300, 32 * harness.Mib, 100 * harness.Mib
	back, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer back.Close()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1, Extra: func(m *harness.Member) []harness.ServiceElement {
		return []harness.ServiceElement{{Name: "feed", Type: "broadcast", Accepts: []string{"ws://" + m.Addr() + "/feed"},
			Connects: []string{"tcp://" + back.Addr().String()}}}
	}})
	f.Start()
	m := f.Members[0]
	feed, err := back.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer feed.Close()
	reader, err := harness.Open(harness.Plain, m.Addr(), "ws://"+m.Addr()+"/feed")
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	var deaf []*harness.WSConn
	for i := range subscribers {
		c, err := harness.Open(harness.From(f.Network, i), m.Addr(), "ws://"+m.Addr()+"/feed")
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		deaf = append(deaf, c)
	}
	quiet := m.Resident()
	height := quiet
	got := 0
	chunk := make([]byte, 32<<10)
	for sent := 0; sent < amount; sent += len(chunk) {
		_ = feed.SetWriteDeadline(time.Now().Add(harness.Patience))
		if _, err := feed.Write(chunk); err != nil {
			t.Fatal(err)
		}
		_ = reader.SetReadDeadline(time.Now().Add(harness.Patience))
		for got < sent+len(chunk) {
			p, err := reader.Next()
			if err != nil {
				t.Fatalf("the subscriber that reads, after %d bytes: %v", got, err)
			}
			got += len(p)
		}
		height = max(height, m.Resident())
	}
	cut := 0
	for _, c := range deaf {
		_ = c.SetReadDeadline(time.Now().Add(harness.Patience))
		if _, err := io.Copy(io.Discard, c.In); err == nil || harness.Ended(err) {
			cut++
		}
	}
	if grown := height - quiet; grown > most {
		t.Errorf("resident memory grew by %d MiB, want less than %d", grown/harness.Mib, most/harness.Mib)
	}
	if cut != subscribers {
		t.Errorf("%d of %d subscribers were cut", cut, subscribers)
	}
	t.Logf("%d subscribers that stop reading, %d MiB sent: RSS %.1f -> %.1f MiB, %d cut",
		subscribers, amount/harness.Mib, harness.MibOf(quiet), harness.MibOf(height), cut)
}
