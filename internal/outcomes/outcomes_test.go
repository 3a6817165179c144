package outcomes

import (
	"net/netip"
	"reflect"
	"testing"
	"time"
)

var epoch = time.Unix(1_800_000_000, 0)

func at(second int) time.Time { return epoch.Add(time.Duration(second) * time.Second) }

type client string

func (c client) RemoteAddr() netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr(string(c)), 1)
}

func TestOneNetworkIsOneAddress(t *testing.T) {
	of := func(s string) Addresses { return AddressOf(netip.MustParseAddr(s)) }
	if of("2001:db8:1:2::1") != of("2001:db8:1:ffff::2") || of("192.0.2.1") != of("::ffff:192.0.2.1") || AddressOf(netip.Addr{}) != 0 {
		t.Error("the addresses of one client differ")
	}
	var all Addresses
	for i := range byte(12) {
		all |= AddressOf(netip.AddrFrom4([4]byte{192, 0, 2, i}))
	}
	if all.Len() < 10 {
		t.Errorf("12 neighbors count as %d", all.Len())
	}
}

func TestRecorderSettlesInOrder(t *testing.T) {
	var r Recorder
	const a, b = client("192.0.2.1"), client("192.0.2.2")
	r.Refuse(a)
	if e := r.Settle(at(1)); e.Streak.Failures != 1 {
		t.Fatalf("a second without a success has not settled at once: %+v", e)
	}
	survivor := r.Start(b)
	r.Settle(at(2))
	late := r.Start(a)
	for second := 3; second <= 5; second++ {
		if e := r.Settle(at(second)); e.Successes > 0 || e.Attempts != 3 {
			t.Fatalf("after %d s: %+v", second, e)
		}
	}
	r.End(late, a, 1011, 3*Tick)
	r.Settle(at(6))
	r.End(survivor, b, 1011, SettleTime) // too late to be a failure
	for second := 7; second < 20; second++ {
		e := r.Settle(at(second))
		if want := (Streak{1, AddressOf(a.RemoteAddr().Addr()), at(2), at(2)}); e.Streak != want || e.LastSuccess != at(1) || e.Known != AddressOf(b.RemoteAddr().Addr()) {
			t.Fatalf("after %d s: %+v", second, e)
		}
	}
}

func TestOnlyADialWithoutAResultFails(t *testing.T) {
	const c = client("192.0.2.1")
	for ticks, want := range map[int]int{0: 0, settleTicks: 0, settleTicks + 1: 1, numBuckets: 1} {
		var r Recorder
		var e Estimate
		d := r.BeginDial(c)
		for second := range 3 * numBuckets {
			if second == ticks {
				r.EndDial(d)
			}
			e = r.Settle(at(second + 1))
		}
		if s := e.Streak; s.Failures != want || want > 0 && (s.First != at(0) || s.Addresses.Len() != 1) {
			t.Errorf("a result after %d ticks: %+v", ticks, s)
		}
	}
}

func TestClientThatGivesUpFailsWhenItBegan(t *testing.T) {
	const c = client("192.0.2.1")
	for ticks, want := range map[int]int{1: 0, 2: 1} {
		var r Recorder
		d := r.BeginDial(c)
		for second := range ticks {
			r.Settle(at(second + 1))
		}
		r.BeginDial(c) // it holds back the present tick
		r.GiveUp(d, c)
		if s := r.Settle(at(ticks + 1)).Streak; s.Failures != want {
			t.Errorf("after %d ticks: %+v", ticks, s)
		}
	}
}

func TestLateEndIsALossButNoFailure(t *testing.T) {
	const c = client("192.0.2.1")
	for code, want := range map[uint16]int{1000: 0, 1001: 0, 1005: 0, 1006: 1, 1008: 1, 1011: 1} {
		var r Recorder
		ticket := r.Start(c)
		for second := range numBuckets { // the ticket's bucket is in use again
			r.Settle(at(second))
		}
		r.End(ticket, c, code, numBuckets*Tick)
		if e := r.Settle(at(numBuckets)); e.Unserved.Len() != want || e.Failures > 0 {
			t.Errorf("after the close code %d: %+v, want %d unserved", code, e, want)
		}
	}
}

func TestOnlyRepeatedLossesCount(t *testing.T) {
	var l losses
	wave := func() (most float64) {
		for _, n := range [15]uint32{600, 400} {
			most = max(most, l.add(n, false))
		}
		return most
	}
	if first, second := wave(), wave(); first > 0 || second < 100 {
		t.Errorf("%v are lost in the first wave, and %v in the second", first, second)
	}
	for _, hasClients := range []bool{false, true} {
		for range 30 {
			l.add(0, hasClients)
		}
		if n := l.add(0, false); (n == 0) != hasClients {
			t.Errorf("with new clients %t, %v are lost after half a minute without a loss", hasClients, n)
		}
	}
}

func TestRejectionsOnlyLowerTheShare(t *testing.T) {
	var r Recorder
	var e Estimate
	for second, status := range []int{502, 403, 403, 502} {
		r.Respond(client("192.0.2.1"), status)
		e = r.Settle(at(second))
	}
	if share, isKnown := e.Share(); e.Streak.Failures != 2 || e.Failures < 3 || share != 0 || !isKnown {
		t.Errorf("%+v", e)
	}
}

// history returns the estimate of a member that has had ten clients in each second: 's' succeed, 'f' fail, 'o' are still open,
// and ' ' is none.
func history(seconds string, failed Addresses) *Estimate {
	e := new(Estimate)
	for i, c := range seconds {
		if c != ' ' {
			e.Attempts += 10
		}
		switch c {
		case 's':
			e.Add(Batch{At: at(i), Successes: 10, Succeeded: 1 << i})
		case 'f':
			e.Add(Batch{At: at(i), Failures: 10, Failed: failed})
		}
	}
	return e
}

func TestJudge(t *testing.T) {
	const many, outsider = Addresses(0xffff << 32), Addresses(1 << 63)
	for _, c := range []struct {
		name, own, other string
		failed           Addresses
		want             Verdict
	}{
		{"fails alone", "sssffffffff", "sssssssssss", many, Failing},
		{"has recovered", "sssfffffffs", "sssssssssss", many, Healthy},
		{"all fail", "sssffffffff", "sssffffffff", many, Healthy},
		{"the other is idle", "sssffffffff", "sss        ", many, Unproven},
		{"the other recovers first", "sssffffffff", "sssfffffffs", many, Doubtful},
		{"is idle after a common outage", "sssffff       f", "sssffffssssssss", many, Doubtful},
		{"an idle one is tried as a common outage ends", "sssffffoooo", "sss    s   ", many, Unproven},
		{"one outsider fails", "sssffffffff", "sssssssssss", outsider, Doubtful},
		{"fails a burst", "sssff      ", "sssss      ", many, Failing},
	} {
		var j Judgment
		for n := range len(c.own) {
			j = Judge(history(c.own[:n+1], c.failed), []*Estimate{history(c.other[:n+1], c.failed)}, Evidence{12, 10}, j, at(n))
		}
		if j.Verdict != c.want {
			t.Errorf("%s: verdict %d, want %d", c.name, j.Verdict, c.want)
		}
	}
}

func TestLateReportDoesNotReadmit(t *testing.T) {
	const many = Addresses(0xffff << 32)
	e, other := history("sssffffffffffffffffff", many), history("sssssfsssssssssssssss", many)
	j := Judgment{Verdict: Failing, Streak: e.Streak}
	report, _ := AppendReport(nil, Report{Estimates: []Keyed[Estimate]{{1, *e}}}, 255, at(21))
	late := ParseReport(report, at(23)).Estimates[0].Value
	if j = Judge(&late, []*Estimate{other}, Evidence{12, 10}, j, at(23)); j.Verdict != Failing {
		t.Errorf("verdict %d after a report that has taken 2 s", j.Verdict)
	}
}

func TestExpiredSessionsAreNoLoss(t *testing.T) {
	const c = client("192.0.2.1")
	for age, isLost := range map[time.Duration]bool{30 * time.Second: true, time.Hour: false} {
		var r Recorder
		var e Estimate
		for second := range 60 {
			r.End(r.Start(c), c, 4001, age)
			e = r.Settle(at(second))
		}
		if e.Lost > 0 != isLost || e.Unserved != 0 != isLost {
			t.Errorf("sessions that end after %v: %+v", age, e)
		}
	}
}

func sampleReport() Report {
	e := Estimate{Successes: 12.5, Failures: 3, Attempts: 7, LastSuccess: at(1), LastFailure: at(5), Known: 1 << 63, Streak: Streak{9, 6, at(2), at(5)}}
	e.Unserved, e.Recent, e.Lost = 12, 40, 9
	return Report{Estimates: []Keyed[Estimate]{{1, e}, {2, Estimate{}}}, Misses: []Keyed[Batch]{{3, Batch{At: at(4), Failures: 2, Failed: 5}}}}
}

func TestReportFitsItsLimit(t *testing.T) {
	whole, n := AppendReport(nil, sampleReport(), 255, at(9))
	unknown := []byte{3, 99, 1, 1}
	if got := ParseReport(append(unknown, whole...), at(9)); n != 2 || !reflect.DeepEqual(got, sampleReport()) {
		t.Errorf("%d estimates are written, and read as %+v", n, got)
	}
	for limit := range len(whole) {
		if b, n := AppendReport(nil, sampleReport(), limit, at(9)); len(b) > limit || len(ParseReport(b, at(9)).Estimates) != n {
			t.Errorf("%d bytes with %d estimates for a limit of %d", len(b), n, limit)
		}
	}
}

func FuzzParseReport(f *testing.F) {
	b, _ := AppendReport(nil, sampleReport(), 255, at(9))
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		r := ParseReport(b, at(9))
		again, _ := AppendReport(nil, r, 1<<20, at(9))
		if got := ParseReport(again, at(9)); !reflect.DeepEqual(got, r) {
			t.Errorf("%+v is read again as %+v", r, got)
		}
	})
}
