package refusals

import (
	"fmt"
	"testing"
	"time"
)

// Strangers are refused every day. They are no alarm beside many clients, and cannot hide a page that moves.
func TestStrangersPages(t *testing.T) {
	var p refusedPages
	opened := uint64(1000)
	at := time.Now()
	count := func() uint64 { return opened }
	add := func(page string, times int) {
		for range times {
			p.add(page, count, at)
		}
	}
	add("http://stranger", pagesOften)
	opened += 500
	if page, _, _ := p.most(count, at); page != "" {
		t.Errorf("%s is told of", page)
	}
	add("http://moved", 40)
	for i := range 1000 {
		add(fmt.Sprint("http://", i), 1)
	}
	if page, k, others := p.most(count, at); page != "http://moved" || k.count != 40 || others != 0 || len(p.byOrigin) > maxPages {
		t.Errorf("%s, %d clients, %d others; %d are remembered", page, k.count, others, len(p.byOrigin))
	}
}
