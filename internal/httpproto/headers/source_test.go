package headers

import "testing"

func TestOmittedSourceFieldKeepsTheGrownBuffer(t *testing.T) {
	e := &Edit{Prefix: "X-Forwarded-Prefix"}
	buf := make([]byte, 64)
	if n := testing.AllocsPerRun(100, func() { buf = e.AppendSourceLines(buf, Source{}) }); n > 0 || len(buf) != 64 {
		t.Errorf("%v allocations for each request, and %d bytes", n, len(buf))
	}
}
