package check

import (
	"slices"

	"github.com/kzfast/kzfast/conf"
)

// Notes returns the warnings that the log, 'kzfast check' and 'kzfast doctor' show, and that change neither a count nor
// an exit status. It reads the directories that cfg serves.
func Notes(cfg *conf.Config) []string {
	return slices.Concat(cfg.Notes(), cfg.HostNotes(conf.SystemResolver{}), FindBypasses(cfg))
}
