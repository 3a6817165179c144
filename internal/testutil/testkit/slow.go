package testkit

import "testing"

// Slow skips a test or subtest under -short, and so moves it from make test to make slow. A test is slow if it takes
// more than two seconds, or more than a third of a second of CPU time.
//
// Tests do not call [testing.Short] themselves. CI runs the skipped tests later, and would not notice one that merely did less.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("left to make slow") // internal/testutil/retest looks for this text
	}
}
