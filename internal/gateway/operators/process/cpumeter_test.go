package process

import (
	"testing"
	"time"
)

func TestCPUIsRelativeToTheQuota(t *testing.T) {
	var m cpuMeter
	began, halfACore := time.Now(), func() float64 { return 0.5 }
	m.read(began, 0, halfACore)
	if got := m.read(began.Add(2*time.Second), 750*time.Millisecond, halfACore); got != 0.75 {
		t.Errorf("got %v, want 0.75", got)
	}
}
