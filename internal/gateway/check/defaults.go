package check

import (
	"fmt"
	"io"
	"slices"

	"github.com/kzfast/kzfast/conf"
)

// reportDefaults prints the options of a file whose values change with the defaults version o.Defaults. It compares
// with the version that the file names if that is older, and otherwise with 1.3.
func reportDefaults(out io.Writer, file string, loaded *conf.Config, o conf.Options) {
	if o.Defaults == conf.Defaults13 {
		return
	}
	o.Files = loaded.Files() // Reuse the files, because a stream can be read only once.
	changes, ok := conf.PreviewDefaults(file, o)
	if !ok {
		_, _ = fmt.Fprintf(out, "%s: is not valid with defaults %s\n", file, o.Defaults)
		return
	}
	base := conf.Defaults13
	if loaded.Defaults() < o.Defaults {
		base = loaded.Defaults()
		inEffect := make(map[conf.DefaultChange]bool)
		for _, c := range loaded.DefaultChanges() {
			inEffect[c] = true
		}
		changes = slices.DeleteFunc(changes, func(c conf.DefaultChange) bool { return inEffect[c] })
	}
	_, _ = fmt.Fprintf(out, "%s: defaults %s change %d option(s) from defaults %s\n", file, o.Defaults, len(changes), base)
	for _, c := range changes {
		_, _ = fmt.Fprintf(out, "  %s\n", c)
	}
}

// Rollback returns an error if a configuration would change its meaning in a release that ignores kz:defaults. Such a
// release would, for example, serve the dotfiles that are hidden now.
func Rollback(file string, o conf.Options, release string) error {
	cfg, _ := conf.Load(file, o)
	if cfg == nil || len(cfg.DefaultChanges()) == 0 {
		return nil
	}
	changes := cfg.DefaultChanges()
	return fmt.Errorf("release %s ignores kz:defaults, on which %d option(s) depend, such as %s; set those that this release's 'kzfast check --defaults %s' lists, and write kz:defaults=%q",
		release, len(changes), changes[len(changes)-1], cfg.Defaults(), conf.Defaults13)
}
