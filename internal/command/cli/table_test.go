package cli

import (
	"strings"
	"testing"
	"time"
)

func TestFigures(t *testing.T) {
	for n, want := range map[uint64]string{0: "0", 999: "999", 1000: "1.0k", 9949: "9.9k", 9951: "10k", 999_499: "999k", 999_500: "1.0M", 1_234_567_890: "1.2G", 5e12: "5000.0G"} {
		if got := size(n); got != want {
			t.Errorf("size of %d: %s, want %s", n, got, want)
		}
	}
	for d, want := range map[time.Duration]string{-1: "0s", 20 * time.Millisecond: "20ms", 59 * time.Second: "59s", time.Hour - 1: "59m59s", 25 * time.Hour: "1d1h"} {
		if got := span(d); got != want {
			t.Errorf("%v: %s, want %s", d, got, want)
		}
	}
}

// Colours do not move columns, and nothing from outside reaches the terminal as it is.
func TestTable(t *testing.T) {
	l := table{titles: []string{"NAME", ">N", "STATE"}}
	l.add("é", "1", "up")
	l.add("a\x1b[2J\r", "100", "failed")
	var plain, coloured strings.Builder
	l.write(&plain, false)
	l.write(&coloured, true)
	want := "NAME      N  STATE\né         1  up\na�[2J�  100  failed\n"
	if plain.String() != want {
		t.Errorf("got\n%s\nwant\n%s", plain.String(), want)
	}
	if got := strings.NewReplacer("\x1b[32m", "", "\x1b[31m", "", "\x1b[0m", "").Replace(coloured.String()); got != want {
		t.Errorf("with colours\n%q", coloured.String())
	}
}

func TestPercentage(t *testing.T) {
	for want, share := range map[string]float64{"0%": 0, "29%": 0.29, "99%": 0.999, "100%": 1} {
		if got := percentage(share); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestNearest(t *testing.T) {
	words := []string{"user", "id", "bytesIn", "service"}
	for typed, want := range map[string]string{"usr": "user", "bytesin": "bytesIn", "sevrice": "service", "xy": "", "": "", "colour": ""} {
		if got := Nearest(typed, words); got != want {
			t.Errorf("%q: %q, want %q", typed, got, want)
		}
	}
}
