package metrics

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/util/throttle"
)

// cutShort logs scrapes that got no whole answer: one line a minute, as anybody may ask for the
// metrics and leave. It is a [promhttp.Logger], called once for each.
type cutShort struct {
	log   *slog.Logger // nil discards
	lines throttle.Throttle
}

// Println implements [promhttp.Logger].
func (c *cutShort) Println(why ...any) {
	if others, ok := c.lines.Allow("", 1, time.Minute, time.Now()); ok && c.log != nil {
		c.log.Info("scrape failed", "reason", strings.TrimSpace(fmt.Sprintln(why...)), "others", others)
	}
}
