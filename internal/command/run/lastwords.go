package run

import (
	"io"
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/util/secrets"
)

// lastWords writes to the standard error what the process must not wait for
// longer than for its log when nobody reads it.
func lastWords(text string) {
	written := make(chan struct{})
	go func() {
		defer close(written)
		io.WriteString(os.Stderr, secrets.Hide(text))
	}()
	late := time.NewTimer(logs.FlushTime)
	defer late.Stop()
	select {
	case <-written:
	case <-late.C:
	}
}
