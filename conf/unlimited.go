package conf

import (
	"fmt"
	"strings"
	"time"
)

// streamedSizeLimit is the syntax of a limit on bytes that are never in memory at once, so it may exceed maxSize.
var streamedSizeLimit = &syntax{"examples: 64k, 10M, 2G, unlimited", func(text string) (any, bool) {
	if isUnlimited(text) {
		return int64(0), true
	}
	number, unit := cutNumber(text)
	return multiply(number, sizeUnits[strings.ToLower(unit)])
}}

// timeLimit is the syntax of a timeout that 0 turns off.
var timeLimit = &syntax{"examples: 30, 30 sec, 500ms, 1.5 min, 1 hour, unlimited", func(text string) (any, bool) {
	if isUnlimited(text) {
		return time.Duration(0), true
	}
	return parseInterval(text)
}}

// countUpTo returns the syntax of a limit from 0, which turns it off, to high.
func countUpTo(high int64) *syntax {
	return &syntax{fmt.Sprintf("write a whole number from 0 to %d", high), func(text string) (any, bool) {
		n, ok := parseDigits(text)
		return int(n), ok && n <= high || isUnlimited(text)
	}}
}
