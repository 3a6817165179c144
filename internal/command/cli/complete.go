package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/agext/levenshtein"
	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/selection"
)

// completionTime is how long a shell waits for what a gateway could offer.
const completionTime = 2 * time.Second

// offer completes the arguments of a command with what its gateway knows.
func (a *asking) offer(values func(g *gateway) []string) { a.ValidArgsFunction = a.completion(values) }

// offerFor does the same for the value of a flag.
func (a *asking) offerFor(flag string, values func(g *gateway) []string) {
	_ = a.RegisterFlagCompletionFunc(flag, a.completion(values))
}

func (a *asking) completion(values func(g *gateway) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTime)
		defer cancel()
		g, err := a.find(ctx)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		var list []string
		how := cobra.ShellCompDirectiveNoFileComp
		for _, v := range values(g) {
			if strings.HasPrefix(v, begun) {
				list = append(list, v)
			}
			if strings.HasSuffix(v, "=") {
				how |= cobra.ShellCompDirectiveNoSpace
			}
		}
		slices.Sort(list)
		return slices.Compact(list), how
	}
}

// filters has those of a command line as the API wants them, with members by their ids.
// Misspelt fields are found here, where the remedy is known.
func (g *gateway) filters(typed []string) ([]string, error) {
	return g.filtersOf(selection.Fields(), typed)
}

// filtersOf is like filters, for sessions that have the given fields.
func (g *gateway) filtersOf(fields, typed []string) ([]string, error) {
	list := slices.Clone(typed)
	for i, f := range list {
		name := strings.TrimPrefix(f, "!")
		if end := strings.IndexAny(name, "=!<>~^$?"); end >= 0 {
			name = name[:end]
		}
		if err := checkFieldIn(fields, name); err != nil {
			return nil, fail(Usage, "filter %q: %v", f, err)
		}
		if member, ok := strings.CutPrefix(f, "member="); ok {
			m, err := g.member(member)
			if err != nil {
				return nil, err
			}
			list[i] = "member=" + m.ID
		}
	}
	return list, nil
}

func checkField(name string) error { return checkFieldIn(selection.Fields(), name) }

func checkFieldIn(fields []string, name string) error {
	if slices.Contains(fields, name) {
		return nil
	}
	if slices.Contains(selection.ClosedFields(), name) {
		return fail(Usage, "only closed sessions have the field %q; use it as a filter of 'kzfast sessions --closed'", name)
	}
	if near := Nearest(name, fields); near != "" {
		return fail(Usage, "no field %q; did you mean %s?", name, near)
	}
	return fail(Usage, "no field %q; there are %s", name, strings.Join(fields, ", "))
}

// Nearest is the word that somebody may have meant, "" when none is near.
func Nearest(typed string, words []string) (nearest string) {
	best := 3 // letters added, left out or changed, and one of them
	for _, w := range words {
		if d := levenshtein.Distance(strings.ToLower(typed), strings.ToLower(w), nil); d < best && d < len(w) {
			best, nearest = d, w
		}
	}
	return nearest
}
