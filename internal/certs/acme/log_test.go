package acme

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"go.uber.org/zap"
)

func TestZapLogger(t *testing.T) {
	var b strings.Builder
	level := new(slog.LevelVar)
	z := zapLogger(slog.New(slog.NewTextHandler(&b, &slog.HandlerOptions{Level: level}))).With(zap.String("host", "gw"))
	z.Error("not shown")
	level.Set(slog.LevelDebug)
	z.Error("lock lost", zap.Int("attempt", 2), zap.Error(errors.New("no folder")))
	if got, want := b.String(), `level=DEBUG msg="certmagic: lock lost" host=gw attempt=2 error="no folder"`; !strings.HasSuffix(got, want+"\n") || strings.Count(got, "\n") != 1 {
		t.Errorf("got %s, want one line with %s", got, want)
	}
}
