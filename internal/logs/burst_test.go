package logs

import (
	"bytes"
	"runtime"
	"testing"
	"time"
)

func TestBurstOnOneProcessorLosesNoLine(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const lines = 5 * maxLines
	var out bytes.Buffer
	q := newQueue(&out, func(int) []byte { return nil })
	for range lines {
		_, _ = q.Write([]byte("serving\n"))
	}
	q.Close(time.Minute)
	if got := countLines(out.Bytes()); got != lines {
		t.Errorf("%d of %d lines were written", got, lines)
	}
}
