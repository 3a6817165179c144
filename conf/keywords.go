package conf

import (
	"regexp"
	"slices"
	"strings"
)

// withKeywords names the words that a row takes in any case: as its whole value, or as the items of a CSV.
func (e Entry) withKeywords(words ...string) Entry {
	e.keywords = words
	return e
}

var listItem = regexp.MustCompile(`[^\s,;]+`)

// spellKeywords returns text with the keywords of the row in their own case.
func (e *Entry) spellKeywords(text string) string {
	spell := func(item string) string {
		for _, word := range e.keywords {
			if strings.EqualFold(item, word) {
				return word
			}
		}
		return item
	}
	if e.Type == CSV && e.keywords != nil {
		return listItem.ReplaceAllStringFunc(text, spell)
	}
	return spell(text)
}

// warnOfKeywordAsName warns of a file or header name that differs from a keyword only in case. It remains a name,
// because a working configuration may use it as one.
func (l *loader) warnOfKeywordAsName(c *node, name, keyword string) {
	if name != keyword && strings.EqualFold(name, keyword) {
		l.warnf(c.pos, "KZ-16", "%s<%s> %s is taken as a name; write %s for the keyword", l.inService(c), c.tag(), name, keyword)
	}
}

// warnOfLogTarget warns of a log file whose name means something else to other servers.
func (l *loader) warnOfLogTarget(c *node) {
	var remedy string
	target, _, _ := strings.Cut(strings.ToLower(c.text), ":") // nginx has syslog:server=HOST.
	switch {
	case target == "syslog", target == "journald":
		remedy = "to reach syslog, log to stdout under systemd, or to a named pipe that 'logger' reads"
	case target == "stderr":
		remedy = "write /dev/stderr for the standard error"
	case target == "stdout", slices.Contains(yes, target):
		remedy = "write stdout for the standard output"
	case target == none, slices.Contains(no, target):
		remedy = "write off for no log"
	default:
		return
	}
	l.warnf(c.pos, "KZ-16", "<%s> %s is taken as a file name; %s; to keep the file, write ./%[2]s", c.tag(), shown(c.text), remedy)
}
