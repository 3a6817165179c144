package metrics

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/util/throttle"
)

// scrapeErrorLogger is a [promhttp.Logger] that logs failed scrapes. It logs at most one line a minute, since anybody
// can request the metrics and disconnect.
type scrapeErrorLogger struct {
	log   *slog.Logger // nil discards the lines
	lines throttle.Throttle
}

// Println implements [promhttp.Logger].
func (c *scrapeErrorLogger) Println(why ...any) {
	if others, ok := c.lines.Allow("", 1, time.Minute, time.Now()); ok && c.log != nil {
		c.log.Info("scrape failed", "reason", strings.TrimSpace(fmt.Sprintln(why...)), "others", others)
	}
}
