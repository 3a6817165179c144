package acme

import (
	"context"
	"log/slog"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// zapLogger passes on what certmagic logs, for those who look for a fault: all of it
// is at level debug, because what an operator must know is returned as an error.
func zapLogger(log *slog.Logger) *zap.Logger { return zap.New(&zapCore{log}) }

type zapCore struct{ log *slog.Logger }

// Enabled implements [zapcore.Core].
func (z *zapCore) Enabled(zapcore.Level) bool {
	return z.log.Enabled(context.Background(), slog.LevelDebug)
}

// With implements [zapcore.Core].
func (z *zapCore) With(fields []zapcore.Field) zapcore.Core {
	return &zapCore{z.log.With(attributes(fields)...)}
}

// Check implements [zapcore.Core].
func (z *zapCore) Check(e zapcore.Entry, c *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if z.Enabled(e.Level) {
		return c.AddCore(e, z)
	}
	return c
}

// Write implements [zapcore.Core].
func (z *zapCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	z.log.Debug("certmagic: "+e.Message, attributes(fields)...)
	return nil
}

// Sync implements [zapcore.Core].
func (z *zapCore) Sync() error { return nil }

func attributes(fields []zapcore.Field) (list []any) {
	m := zapcore.NewMapObjectEncoder()
	for _, f := range fields {
		f.AddTo(m)
		list = append(list, f.Key, m.Fields[f.Key])
	}
	return list
}
