package memory

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"
)

const (
	usualPercent = 70
	collectorOff = -1
)

func wantGOGC(t *testing.T, when string, want int) {
	t.Helper()
	gogc := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(gogc)
	if got := int(gogc[0].Value.Uint64()); got != want {
		t.Errorf("GOGC is %d %s, want %d", got, when, want)
	}
}

func TestCollectorIsOffUntilTheLastResume(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(usualPercent))
	p := newPacer()
	first, second := p.suspend(1<<30, 2<<30), p.suspend(1<<30, 2<<30)
	first()
	wantGOGC(t, "while one suspension lasts", collectorOff)
	second()
	wantGOGC(t, "afterwards", usualPercent)
}

func TestStormDuringASuspensionTakesEffectAfterIt(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(usualPercent))
	p := newPacer()
	resume := p.suspend(1<<30, 2<<30)
	p.setPercent(stormPercent)
	wantGOGC(t, "during the suspension", collectorOff)
	resume()
	wantGOGC(t, "afterwards", stormPercent)
}

func TestCollectorStaysOnNearTheMemoryLimit(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(usualPercent))
	defer newPacer().suspend(16<<20, 24<<20)()
	wantGOGC(t, "with little free memory", usualPercent)
}

func TestSuspensionEndsWhenItsAllowanceIsSpent(t *testing.T) {
	const allowance = 4 << 20
	defer debug.SetGCPercent(debug.SetGCPercent(usualPercent))
	synctest.Test(t, func(t *testing.T) {
		defer newPacer().suspend(allowance, 1<<30)()
		synctest.Wait()
		wantGOGC(t, "within the allowance", collectorOff)
		runtime.KeepAlive(make([]byte, 2*allowance))
		<-time.After(allowanceInterval)
		synctest.Wait()
		wantGOGC(t, "beyond the allowance", usualPercent)
	})
}

func TestSuspensionWaitsForItsThreshold(t *testing.T) {
	const threshold = 4 << 20
	defer debug.SetGCPercent(debug.SetGCPercent(usualPercent))
	synctest.Test(t, func(t *testing.T) {
		resume := newPacer().SuspendAfter(threshold, threshold)
		synctest.Wait()
		wantGOGC(t, "below the threshold", usualPercent)
		runtime.KeepAlive(make([]byte, threshold))
		<-time.After(allowanceInterval)
		synctest.Wait()
		wantGOGC(t, "beyond the threshold", collectorOff)
		resume()
		wantGOGC(t, "afterwards", usualPercent)
	})
}
