package check

import (
	"slices"

	"github.com/kzfast/kzfast/conf"
)

// A Review holds what 'kzfast check' says about one configuration that can be loaded. Reloads, upgrades and their dry
// runs report the same, so a new warning belongs in [review] or [Notes].
type Review struct {
	Diagnostics conf.Diagnostics
	Notes       []string // Notes is the result of [Notes].
	Hints       []string // Hints has the harmless settings that are rarely meant.
}

// ReviewLoaded reviews a configuration for a gateway on this host. cfg and loaded are the results of [Load]. It reads
// files and directories, and may query name servers.
func ReviewLoaded(cfg *conf.Config, loaded conf.Diagnostics) Review {
	r := review(cfg, true)
	r.Diagnostics = slices.Concat(loaded, predictOpening(cfg.File, cfg), unreadableFiles(cfg), r.Diagnostics).Distinct()
	return r
}

// review runs the checks that can only warn. here says that cfg is meant for this host.
func review(cfg *conf.Config, here bool) Review {
	directories := cfg.CheckDirectories()
	found := slices.Concat(secretFiles(cfg), SecretLinkWarnings(cfg), directories)
	if here {
		found = append(found, predictWarnings(cfg, directories)...)
	}
	return Review{Diagnostics: found, Notes: Notes(cfg), Hints: append(cfg.Hints(), hintNoService(cfg)...)}
}

// hintNoService returns a note if a gateway with cfg would do nothing. A cluster member, the end of a reverse tunnel
// and a gateway with a listener for operators have a purpose without a service.
func hintNoService(cfg *conf.Config) []string {
	o := cfg.Gateway.Operators
	if len(cfg.Services) > 0 || len(cfg.Meetings) > 0 || cfg.Cluster != nil || o.Listen != (conf.Bind{}) || o.Probe != (conf.Bind{}) {
		return nil
	}
	return []string{cfg.File + ": there is no service, so the gateway accepts no clients; add a <service>"}
}

// unreadableFiles reports the problems of the certificate, key and token files that cfg names.
func unreadableFiles(cfg *conf.Config) conf.Diagnostics {
	return slices.Concat(checkStores(cfg), checkKeyFiles(cfg), TokenFile(cfg))
}

// Lines returns the errors, warnings and notes, as 'kzfast check' prints them.
func (r Review) Lines() (lines []string) {
	for _, d := range slices.Concat(r.Diagnostics.Errors(), r.Diagnostics.Warnings()) {
		lines = append(lines, d.String())
	}
	return append(lines, r.noteLines()...)
}

func (r Review) noteLines() (lines []string) {
	for _, note := range slices.Concat(r.Notes, r.Hints) {
		lines = append(lines, "note: "+note)
	}
	return lines
}
