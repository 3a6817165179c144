package memory

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestGOMEMLIMITCountsWhatLives(t *testing.T) {
	const limit, ballast = 48 << 20, 16 << 20
	t.Setenv("GOMEMLIMIT", "48MiB")
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limit))
	m, err := NewMeter()
	if err != nil {
		t.Fatal(err)
	}
	used := func() int64 {
		runtime.GC()
		u, err := m.Read(0)
		if err != nil || u.Source != GoRuntime || u.Limit != limit {
			t.Fatalf("got %+v, %v", u, err)
		}
		return u.Used
	}
	held := make([]byte, ballast)
	with := used()
	runtime.KeepAlive(held)
	if without := used(); with-without < ballast*3/4 {
		t.Errorf("%d bytes are used with %d allocated, and %d without", with, ballast, without)
	}
	if u, err := m.ReadSystem(0); err != nil || u.Source == GoRuntime || u.Limit < m.Limit() || u.Own <= 0 {
		t.Errorf("the system's limit: %+v, %v", u, err)
	}
}
