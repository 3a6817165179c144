package conf

import (
	"strings"
	"testing"
	"time"
)

func TestLingerVariableAndThreshold(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		version          Kind
		variable, option string
		linger, polled   time.Duration
		threshold        int
	}{
		{KzfastFile, "", "", time.Second, polledLinger, 3},
		{KzfastFile, "0", "", time.Second, polledLinger, 3},
		{KzfastFile, "", "kz:drain.failure.threshold=0", time.Second, polledLinger, 0},
		{KaazingFile, "16s", "", 16 * time.Second, 0, 0},
		{KzfastFile, "16s", "", 16 * time.Second, 0, 0},
		{KzfastFile, "16s", "kz:drain.linger=2s", 2 * time.Second, 0, 0},
	} {
		text := document(blockWith("kz:gateway", strings.Fields(tt.option)...))
		c, ds := Parse("m.xml", []byte(text), Options{Kind: tt.version, DrainLinger: tt.variable})
		if c == nil {
			t.Fatalf("%+v: %s", tt, ds)
		}
		if g := c.Gateway; g.DrainLinger != tt.linger || g.DrainLingerPolled != tt.polled || g.DrainThreshold != tt.threshold {
			t.Errorf("%+v: got %v, %v and %d", tt, g.DrainLinger, g.DrainLingerPolled, g.DrainThreshold)
		}
	}
	if _, ds := Parse("m.xml", []byte(document("")), Options{DrainLinger: "soon"}); !ds.Failed() || !strings.Contains(ds.String(), DrainLingerVariable) {
		t.Errorf("got %q, want an error that names the variable", ds)
	}
}
