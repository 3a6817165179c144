//go:build linux

package world

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
)

// A timelineHandler writes a gateway's log to the timeline. A line with a stack trace reports a recovered panic, which is a finding.
type timelineHandler struct {
	world *World
	attrs []slog.Attr
}

func (timelineHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo
}

func (h timelineHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return timelineHandler{h.world, slices.Concat(h.attrs, attrs)}
}

func (h timelineHandler) WithGroup(string) slog.Handler { return h }

func (h timelineHandler) Handle(_ context.Context, r slog.Record) error {
	if r.Message == "admin socket" { // its path differs from run to run
		return nil
	}
	var line strings.Builder
	if r.Level >= slog.LevelWarn {
		fmt.Fprint(&line, r.Level, " ")
	}
	line.WriteString(r.Message)
	panicked := false
	for _, a := range slices.AppendSeq(slices.Clip(h.attrs), r.Attrs) {
		if panicked = panicked || a.Key == "stack"; a.Key != "component" && a.Key != "remedy" {
			fmt.Fprintf(&line, " %s=%v", a.Key, a.Value.Resolve())
		}
	}
	if panicked {
		h.world.Failf("panic", "%s", &line)
	} else {
		h.world.Notef("%s", &line)
	}
	return nil
}
