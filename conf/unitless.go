package conf

import "slices"

// longIntervals are the options for which hours are usual, also when they are written in seconds.
var longIntervals = []string{"session-timeout", "authorization-timeout", "kz:affinity.ttl", "kz:connect.cookie.ttl", "kz:connect.dns.retention"}

// checkUnit warns of an interval without a unit that looks like milliseconds, but counts as seconds. Whole minutes and
// hours in seconds, such as 1800 or 3600, are rarely multiples of 500.
func (l *loader) checkUnit(c *node, e *Entry) {
	n, isBare := parseDigits(c.text)
	d, _ := parseInterval(c.text)
	if isBare && n >= 1000 && n%500 == 0 && e.State == Served && !slices.Contains(longIntervals, e.canonical()) {
		l.warnf(c.pos, "KZ-16", "%s<%s> %d has no unit, so it counts as seconds: %v; write %[3]d ms for milliseconds, or %[3]d s", l.inService(c), c.tag(), n, d)
	}
}
