package main

import (
	"strings"
	"testing"
)

func TestOnlyNamesOfFlagsGetASecondDash(t *testing.T) {
	const given, want = "-config a.xml -Dx=1 -v --grace -1s -- -config", "--config a.xml -Dx=1 -v --grace -1s -- -config"
	if got := strings.Join(longFlags(strings.Fields(given)), " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
