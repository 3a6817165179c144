package demo

import (
	"testing"
	"time"
)

func TestReloadHears(t *testing.T) {
	for _, c := range []struct {
		line, said string
		pause      time.Duration
		failed     bool
	}{
		{"INFO  reloaded  took=84ms  kept=23  closed=0", "reloaded with a pause of 84ms", 84 * time.Millisecond, false},
		{"2027-01-08T12:00:00.000Z INFO  reloaded in 1.2 s: 14,998 connections kept, 2 closed (TLS 1.2)", "reloaded with a pause of 1.2s", 1200 * time.Millisecond, false},
		{`2027-01-08T12:00:00.000Z ERROR not reloaded, everything goes on as it is  err="a fault"`, `ERROR not reloaded, everything goes on as it is  err="a fault"`, 0, true},
		{"INFO  Started services", "", 0, false},
	} {
		var r reload
		said := r.heard(c.line)
		if said != c.said || r.pause != c.pause || r.failed != c.failed || r.done != (said != "") {
			t.Errorf("%s: said %q, pause %v, failed %v, done %v", c.line, said, r.pause, r.failed, r.done)
		}
	}
}
