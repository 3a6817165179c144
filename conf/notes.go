package conf

import "fmt"

// Notes returns advice on defaults that an earlier release has promised, and that may do harm, and on variables that
// are ignored. Each has a position, a cause and, after the last semicolon, a remedy. Notes are no [Diagnostics], which
// scripts count.
func (c *Config) Notes() []string { return c.notes }

func (l *loader) notef(at Pos, format string, args ...any) {
	l.cfg.notes = append(l.cfg.notes, fmt.Sprintf("%s: %s", at, fmt.Sprintf(format, args...)))
}
