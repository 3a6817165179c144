package count

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
)

// MaxGrowth is the share by which a count may exceed the recorded one.
const MaxGrowth = 0.03

// slack is the growth that system calls and allocations may have in any case. Timers add some tenths on a busy machine,
// whereas a change adds a whole one.
const slack = 0.5

// A Record holds the costs of kzfast by operation.
type Record struct {
	Toolchain string          `json:"toolchain"` // Go's version and the architecture, as in "go1.26.8 amd64"
	Costs     map[string]Cost `json:"costs"`
}

// ReadRecord reads what [Record.Write] has written.
func ReadRecord(path string) (r Record, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(text, &r); err != nil {
		return r, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}

// Write stores r as JSON, with rounded counts.
func (r Record) Write(path string) error {
	hundredths := func(x float64) float64 { return math.Round(max(x, 0)*100) / 100 }
	rounded := Record{r.Toolchain, map[string]Cost{}}
	for name, c := range r.Costs {
		rounded.Costs[name] = Cost{Instructions: math.Round(c.Instructions), OutsideRuntime: math.Round(c.OutsideRuntime),
			Syscalls: hundredths(c.Syscalls), Allocations: hundredths(c.Allocations)}
	}
	text, err := json.MarshalIndent(rounded, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}

// Updated returns now, with the costs of the other operations in r if both have the same toolchain.
func (r Record) Updated(now Record) Record {
	costs := map[string]Cost{}
	if r.Toolchain == now.Toolchain {
		maps.Copy(costs, r.Costs)
	}
	maps.Copy(costs, now.Costs)
	return Record{now.Toolchain, costs}
}

// Growth describes each count of c that exceeds the recorded one by more than [MaxGrowth], or says that r lacks the operation.
func (r Record) Growth(operation string, c Cost) (findings []string) {
	old, ok := r.Costs[operation]
	if !ok {
		return []string{operation + ": no count is recorded"}
	}
	for _, f := range figures {
		if was, is := f.of(old), f.of(c); is > was+max(was*MaxGrowth, slack) {
			findings = append(findings, fmt.Sprintf("%s: %s grew from %.*f to %.*f", operation, f.name, f.decimals, was, f.decimals, is))
		}
	}
	return findings
}
