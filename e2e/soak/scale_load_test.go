//go:build linux

package soak

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// saturated is the share of all processors' time above which a figure describes the machine and not the product.
const saturated = 0.8

// A machineTime is a reading of all processors' time, in ticks.
type machineTime struct{ busy, all int64 }

func readMachineTime(t *testing.T) machineTime {
	t.Helper()
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		t.Fatal(err)
	}
	var user, nice, system, idle, ioWait, irq, softIRQ, stolen int64
	if _, err := fmt.Sscanf(string(text), "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &ioWait, &irq, &softIRQ, &stolen); err != nil {
		t.Fatalf("/proc/stat: %v", err)
	}
	busy := user + nice + system + irq + softIRQ + stolen
	return machineTime{busy, busy + idle + ioWait}
}

// busySince returns the share of the processors' time that any program has used since a reading.
func busySince(t *testing.T, before machineTime) float64 {
	t.Helper()
	now := readMachineTime(t)
	return float64(now.busy-before.busy) / float64(max(now.all-before.all, 1))
}

// A machineLoad is how busy the processors were in each phase of make scale, from 0 to 1.
type machineLoad struct {
	filling, resting, returning float64
	average                     string // the load average just before the kill
}

func (l machineLoad) String() string {
	text := fmt.Sprintf("%.0f %%; %.0f %%; %.0f %% (load average before the kill: %s)", 100*l.filling, 100*l.resting, 100*l.returning, l.average)
	if max(l.filling, l.resting, l.returning) > saturated {
		text += ". **The machine was saturated**, so the times are upper bounds"
	}
	return text
}

func loadAverage() string {
	text, _ := os.ReadFile("/proc/loadavg")
	average, _, _ := strings.Cut(string(text), " ")
	return average
}
