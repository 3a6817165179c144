package testkit

import (
	"io"
	"strings"
	"testing"
)

type recordedTest struct {
	testing.TB
	out io.Writer
}

func (r recordedTest) Output() io.Writer { return r.out }

func TestOutputEndsWithItsTest(t *testing.T) {
	var got strings.Builder
	var w io.Writer
	t.Run("writer", func(t *testing.T) {
		w = Output(recordedTest{t, &got})
		io.WriteString(w, "during")
	})
	io.WriteString(w, "after")
	if got.String() != "during" {
		t.Errorf("got %q, want only what was written during the test", got.String())
	}
}
