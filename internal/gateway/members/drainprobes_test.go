package members

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

func address(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, byte(i >> 8), byte(i)}) }

func TestTimeToNoticeFollowsTheSlowestPoller(t *testing.T) {
	t.Parallel()
	const second = time.Second
	for name, tt := range map[string]struct {
		probes [][]int // for each poller, the seconds at which it asks; the drain begins at 60
		want   time.Duration
	}{
		"nothing polls":            {nil, 0},
		"one probe":                {[][]int{{59}}, 0},
		"every 2 s":                {[][]int{{55, 57, 59}}, 7 * second},
		"every 5 s":                {[][]int{{51, 56}}, 16 * second},
		"every 30 s":               {[][]int{{1, 31}}, 91 * second},
		"two balancers in turn":    {[][]int{{46, 51, 56}, {48, 53, 58}}, 16 * second},
		"a fast and a slow poller": {[][]int{{56, 57, 58, 59}, {45, 55}}, 31 * second},
		"one extra probe":          {[][]int{{51, 56, 57}}, 16 * second},
		"a poller has stopped":     {[][]int{{10, 20, 30}, {57, 59}}, 7 * second},
		"probes are far apart":     {[][]int{{1, 59}}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var p ReadinessProbes
			for i, seconds := range tt.probes {
				for _, s := range seconds {
					time.AfterFunc(time.Duration(s)*second, func() { p.Record(address(i)) })
				}
			}
			time.Sleep(time.Minute)
			if got, off := p.TimeToNotice(3), p.TimeToNotice(0); got != tt.want || off != 0 {
				t.Errorf("%s: got %v, and %v without a threshold; want %v", name, got, off, tt.want)
			}
		})
	}
}

func TestPollingIntervalSurvivesAnUpgrade(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p, restored ReadinessProbes
		p.Record(address(1))
		time.Sleep(5 * time.Second)
		p.Record(address(1))
		restored.Restore(p.Snapshot())
		for range 4 {
			if got := restored.TimeToNotice(3); got != 16*time.Second {
				t.Fatalf("got %v, want 16s", got)
			}
			time.Sleep(5 * time.Second)
			restored.Record(address(1))
		}
	})
}

func TestPollersAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p ReadinessProbes
		for i := range 2 * maxPollers {
			p.Record(address(i))
		}
		time.Sleep(5 * time.Second)
		if p.Record(address(0)); len(p.pollers) != maxPollers || p.TimeToNotice(3) != 16*time.Second {
			t.Errorf("%d pollers, and %v to notice", len(p.pollers), p.TimeToNotice(3))
		}
		time.Sleep(2 * readinessWindow)
		if p.Record(address(2 * maxPollers)); len(p.pollers) != 1 {
			t.Errorf("%d pollers are left, want the new one", len(p.pollers))
		}
	})
}
