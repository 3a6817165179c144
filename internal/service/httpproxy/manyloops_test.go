package httpproxy

import "testing"

func TestIdleLimitIsSharedByAnyNumberOfLoops(t *testing.T) {
	fill := func(p *pool) int {
		for p.reserve() {
			p.idle = append(p.idle, nil)
		}
		return len(p.idle)
	}
	for _, most := range []int{5, 200} {
		for _, loops := range []int{1, 2, 64, 128} {
			pools := newPools(loops, most)
			if n := fill(&pools[loops-1]); n < most/2 {
				t.Errorf("one busy loop of %d keeps %d of %d connections", loops, n, most)
			}
			for p := &pools[loops-1]; len(p.idle) > 0; {
				p.removeAt(0)
			}
			total := 0
			for i := range pools {
				total += fill(&pools[i])
			}
			if total != most {
				t.Errorf("%d loops keep %d connections, want %d", loops, total, most)
			}
		}
	}
}
