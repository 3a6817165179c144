//go:build linux

package main

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/check"
)

// A new flag needs a row in the table of package check, or a rollback would drop its variable silently.
func TestEveryVariableNamesItsFirstRelease(t *testing.T) {
	t.Parallel()
	inFirstRun := []string{"behind", "firewall", "front", "certificate", "pages", "hosts", "handover"}
	for _, flag := range planFlags {
		name := variableOf(flag)
		err := check.RollbackVariables("member.xml", conf.Options{Text: []byte("<gateway-config/>")}, map[string]string{name: "value"}, "1.2.0")
		if got, want := err != nil, !slices.Contains(inFirstRun, flag); got != want {
			t.Errorf("%s: a rollback to 1.2.0 is refused: %v, want %v", name, got, want)
		}
	}
}
