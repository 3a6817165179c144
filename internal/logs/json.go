package logs

import (
	"io"
	"log/slog"
)

// stamp is the layout of log timestamps: RFC 3339 with milliseconds. Times are logged in UTC.
const stamp = "2006-01-02T15:04:05.000Z07:00"

// jsonHandler returns a handler that writes one JSON object per line, with the field names in docs/monitoring.md. The
// time and the component are each written under two names, since programs look for either.
func jsonHandler(w io.Writer) slog.Handler {
	return slog.NewJSONHandler(controlEscaper{w}, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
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

// replaced wraps a string so that ReplaceAttr does not match it a second time.
type replaced string
