package reverse

import (
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/util/throttle"
)

// A logger logs an event once, although every loop and every retry reports it. It is safe for any goroutine.
type logger struct {
	*slog.Logger
	throttle throttle.Throttle
}

// allow reports whether to log the event with the given key. That is the case if the event has not occurred in the last
// minute, or if reset was called for the key.
func (l *logger) allow(key ...string) bool {
	return l.throttle.FirstOfRun(strings.Join(key, " "), time.Now())
}

func (l *logger) reset(key ...string) { l.throttle.Reset(strings.Join(key, " ")) }

// closeLevel returns the level at which to log a tunnel that closed with err.
func closeLevel(err error) slog.Level {
	if errors.Is(err, errBye) {
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// truncate bounds text from a peer before it is stored or logged.
func truncate(s string) string { return strings.ToValidUTF8(s[:min(len(s), 512)], "") }
