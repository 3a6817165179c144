package snmp

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/prometheus/procfs"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// fakeMachine reads a /proc whose figures all differ, so that a value under the wrong name shows.
func fakeMachine(t *testing.T) machine {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"stat":    "cpu0 1 2 3 72 4 5 6 7 0 0\nbtime 1\n",
		"meminfo": "MemTotal: 10 kB\nMemFree: 3 kB\nSwapTotal: 5 kB\nSwapFree: 1 kB\n",
		"net/dev": "heading\nheading\neth0: 100 1 2 3 0 0 0 0 200 4 5 6 0 0 0 0\n",
	} {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return machine{fs: testkit.Must(procfs.NewFS(dir)), there: true}
}

// wantSamples has the values that do not depend on the time or on this process. A first reading has no rates.
var wantSamples = map[string]map[string]any{
	"systemData": {
		"osName": runtime.GOOS, "totalFreeMemory": 3072.0, "totalUsedMemory": 7168.0, "totalMemory": 10240.0,
		"totalFreeSwap": 1024.0, "totalUsedSwap": 4096.0, "totalSwap": 5120.0, "cpuPercentage": 10.0,
	},
	"jvmData": {
		"classesLoaded": 0.0, "totalClassesLoaded": 0.0, "totalClassesUnloaded": 0.0, "memHeapInitSize": 0.0,
		"memHeapMaxSize": float64(1 << 40), "memNonHeapInitSize": 0.0, "memNonHeapMaxSize": 0.0,
	},
	"cpuData": {"combined": 10.0, "user": 1.0, "nice": 2.0, "sys": 3.0, "idle": 72.0, "wait": 4.0, "irq": 5.0, "softIrq": 6.0, "stolen": 7.0},
	"nicData": {
		"rxBytes": 100.0, "rxBytesPerSecond": 0.0, "rxErrors": 2.0, "rxDropped": 3.0,
		"txBytes": 200.0, "txBytesPerSecond": 0.0, "txErrors": 5.0, "txDropped": 6.0,
	},
}

// TestSamples has the page's charts find what they look for, in the order of the field names.
func TestSamples(t *testing.T) {
	a := newAgent(member(0).options())
	a.machine = fakeMachine(t)
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 40))
	for fields, data := range map[string][2]string{"5.30.0": {"5.31.0", "systemData"}, "5.40.0": {"5.41.0", "jvmData"}, "6.3.0": {"6.4.0", "cpuData"}, "7.3.0": {"7.4.0", "nicData"}} {
		m := ask(t, a, vendorclient.SNMPGet, 0, fields, data[0])
		var names []string
		var samples []map[string]any
		if json.Unmarshal([]byte(m.Values[root+fields].(string)), &names) != nil || json.Unmarshal([]byte(m.Values[root+data[0]].(string)), &samples) != nil || len(samples) != 1 {
			t.Fatalf("%v", m.Values)
		}
		values, _ := samples[0][data[1]].([]any)
		if rows := data[1] == "cpuData" || data[1] == "nicData"; rows && len(values) > 0 {
			values = values[0].([]any)
		}
		if len(values) != len(names) || samples[0]["readTime"] == nil {
			t.Fatalf("%s: %d values for %d names: %v", fields, len(values), len(names), samples)
		}
		got := make(map[string]any)
		for i, name := range names {
			got[name] = values[i]
		}
		for name, want := range wantSamples[data[1]] {
			if got[name] != want {
				t.Errorf("%s: %s is %v, want %v", data[1], name, got[name], want)
			}
		}
		if data[1] == "jvmData" {
			wantAscending(t, got, "threadingLiveThreads", "threadingPeakThreads", "threadingTotalThreads", "memNonHeapUsed", "memNonHeapCommitted")
			wantAscending(t, got, "threadingTotalThreads", "memHeapUsed", "memHeapCommitted", "memHeapMaxSize")
		}
	}
}

// wantAscending checks that the named values are positive, and that none is less than the one before it.
func wantAscending(t *testing.T, values map[string]any, names ...string) {
	t.Helper()
	least := 1.0
	for _, name := range names {
		got, _ := values[name].(float64)
		if got < least {
			t.Errorf("%s is %v, want at least %v", name, got, least)
		}
		least = got
	}
}
