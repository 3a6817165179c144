package nethttp

import (
	"context"
	"errors"
	"testing"
)

// A paced writer ends with its request.
func TestPacedWriterEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	b := newBucket(ctx, 1)
	cancel()
	n, err := b.write([]byte("x"), func(p []byte) (int, error) { return len(p), nil })
	if n != 0 || !errors.Is(err, context.Canceled) {
		t.Errorf("write = %d, %v; want 0, %v", n, err, context.Canceled)
	}
}
