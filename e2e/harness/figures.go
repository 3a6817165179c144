//go:build linux

package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// An Expense is what one member needs on average.
type Expense struct {
	CPU   float64 // share of one processor
	Bytes float64 // sent to other members each second, heads of packets included
}

func (e Expense) String() string {
	return fmt.Sprintf("%.2f %% of a CPU and %.1f kB/s", 100*e.CPU, e.Bytes/1000)
}

// Heads of packets on Ethernet, in bytes. A heartbeat is a packet, and so is its acknowledgement.
const (
	udpHead   = 14 + 20 + 8
	tcpHead   = 14 + 20 + 32
	linkBeats = 2 // a second
)

// Expense measures members for some time, or until the events are over if that takes longer.
func (f *Fleet) Expense(members []*Member, d time.Duration, events ...func()) (e Expense) {
	f.T.Helper()
	var cpu time.Duration
	sent, since := f.sent(members), time.Now()
	for _, m := range members {
		cpu -= m.CPU()
	}
	began := time.Now()
	for _, fn := range events {
		fn()
	}
	time.Sleep(d - time.Since(began))
	for _, m := range members {
		cpu += m.CPU()
	}
	n := float64(len(members))
	e.CPU = cpu.Seconds() / time.Since(began).Seconds() / n
	e.Bytes = (f.sent(members)-sent)/time.Since(since).Seconds()/n + 2*linkBeats*tcpHead*(n-1)
	return e
}

// sent is how many bytes members have sent to others by their own count, with the heads of
// datagrams.
func (f *Fleet) sent(members []*Member) (sum float64) {
	f.T.Helper()
	for _, m := range members {
		for sample, n := range m.Samples() {
			switch name, labels, _ := strings.Cut(sample, "{"); {
			case !strings.Contains(labels, `dir="out"`):
			case name == "gateway_cluster_bytes_total":
				sum += n
			case name == "gateway_cluster_messages_total" && strings.Contains(labels, `proto="udp"`):
				sum += udpHead * n
			}
		}
	}
	return sum
}

// Resident is the memory of all members, in bytes.
func (f *Fleet) Resident() (sum int64) {
	for _, m := range f.Members {
		sum += m.Resident()
	}
	return sum
}

// Files is how many files all members have open; 0 before Linux 6.2, which does not tell.
func (f *Fleet) Files() (sum int64) {
	for _, m := range f.Members {
		if about, err := os.Stat(filepath.Join("/proc", Itoa(m.Cmd.Process.Pid), "fd")); err == nil {
			sum += about.Size()
		}
	}
	return sum
}

// Tunnels is how many clients the members lead to one another now.
func (f *Fleet) Tunnels() (n int) {
	f.T.Helper()
	for _, m := range f.Members {
		for sample, v := range m.Samples() {
			if strings.HasPrefix(sample, "gateway_sessions{") && strings.Contains(sample, `transport="relay"`) {
				n += int(v)
			}
		}
	}
	return n
}

// Millis gives the figures of a line in milliseconds.
func (s Spread) Millis() string {
	ms := func(q float64) float64 { return float64(s.At(q).Microseconds()) / 1000 }
	return fmt.Sprintf("p50 %.1f, p99 %.1f, max %.1f ms", ms(.5), ms(.99), ms(1))
}

const Mib = 1 << 20

func MibOf(n int64) float64 { return float64(n) / Mib }
