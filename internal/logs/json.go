package logs

import (
	"io"
	"log/slog"
)

// stamp is RFC 3339 with milliseconds, in UTC.
const stamp = "2006-01-02T15:04:05.000Z07:00"

// jsonHandler writes an object a line, with the names in docs/monitoring.md. Time and component have
// two names each: programs look for either.
func jsonHandler(w io.Writer) slog.Handler {
	return slog.NewJSONHandler(w, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
		switch kind := a.Value.Kind(); {
		case len(groups) > 0:
		case a.Key == slog.TimeKey && kind == slog.KindTime:
			at := a.Value.Time().UTC().Format(stamp)
			return slog.Group("", slog.String("ts", at), slog.String(slog.TimeKey, at))
		case a.Key == component && kind == slog.KindString:
			part := a.Value.String()
			return slog.Group("", slog.String("logger", part), slog.Any(component, replaced(part)))
		}
		return a
	}})
}

// replaced is text of a kind that the handler does not replace once more.
type replaced string
