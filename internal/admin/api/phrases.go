package api

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// FailedMembers returns the members that have failed or are paused, sorted by ID. Unlike those that have left, they may
// still have clients, and may return with their old state.
func FailedMembers(all []Member) []Member {
	failed := slices.DeleteFunc(slices.Clone(all), func(m Member) bool { return m.State != Failed })
	slices.SortFunc(failed, func(a, b Member) int { return strings.Compare(a.ID, b.ID) })
	return failed
}

// RepeatLater is the advice for a change that a skipped member never learns of.
const RepeatLater = "repeat this when such a member is back"

// DescribeSkipped says that an action does not reach members, and ends with advice.
func DescribeSkipped(members []Member, advice string) string {
	names := make([]string, len(members))
	for i, m := range members {
		names[i] = m.Title() + " (" + m.Condition() + ")"
	}
	return "this does not reach " + strings.Join(names, ", ") + "; " + advice
}

// NameService returns "service NAME" for a sentence, or "pool NAME" for the pool that is listed as pool://NAME.
func NameService(name string) string {
	if pool, ok := strings.CutPrefix(name, "pool://"); ok {
		return "pool " + pool
	}
	return "service " + name
}

// NoOtherBackend returns the error for a drain that would leave a service or pool without a backend.
func NoOtherBackend(service string) error {
	return errors.New(NameService(service) + " has no other working backend, so its clients would be rejected; use --force to drain anyway")
}

// maxEnumerated is how many items a sentence names.
const maxEnumerated = 6

// Enumerate joins items for a sentence, as in "a, b and c". It only counts the rest of a long list.
func Enumerate(items []string) string {
	if more := len(items) - maxEnumerated; more > 1 {
		items = append(items[:maxEnumerated:maxEnumerated], fmt.Sprintf("%d more", more))
	}
	if len(items) < 2 {
		return strings.Join(items, "")
	}
	return strings.Join(items[:len(items)-1], ", ") + " and " + items[len(items)-1]
}
