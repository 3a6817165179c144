package demo

import (
	"strings"
	"testing"
)

const formedLog = `2027-01-08T12:00:00.000Z INFO  balance URI: ws://localhost:8001/echo    target list: [ws://127.0.0.4:8001/echo]
2027-01-08T12:00:00.100Z INFO  Cluster member tcp://127.0.0.5:5943 is now online  members=2
2027-01-08T12:00:00.100Z INFO  balance URI: ws://localhost:8001/echo    target list: [ws://127.0.0.4:8001/echo, ws://127.0.0.5:8001/echo]
2027-01-08T12:00:00.100Z INFO  balance URI: ws://localhost:8001/spread    target list: [ws://127.0.0.4:8001/spread]`

func TestView(t *testing.T) {
	one, two := &places[0], &places[1]
	v := view{public: one.PublicURI()}
	read := func(log string) {
		for line := range strings.Lines(log) {
			v.read(line)
		}
	}
	check := func(when string, wantBoth, wantSecond bool) {
		t.Helper()
		if got := v.sees([]*place{one, two}); got != wantBoth {
			t.Errorf("%s: sees both %v, want %v; %+v", when, got, wantBoth, v)
		}
		if got := v.sees([]*place{one}); got != wantSecond {
			t.Errorf("%s: sees only the first %v, want %v; %+v", when, got, wantSecond, v)
		}
	}
	check("at first", false, false)
	read(formedLog)
	check("formed", true, false)
	read("WARN  Cluster member tcp://127.0.0.5:5943 has gone down  reason=failed  members=1\nINFO  balance URI: ws://localhost:8001/echo    target list: []")
	check("map is empty", false, false)
	read("INFO  balance URI: ws://localhost:8001/echo    target list: [ws://127.0.0.4:8001/echo]")
	check("alone", false, true)
}
