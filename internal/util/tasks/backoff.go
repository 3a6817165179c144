package tasks

import "time"

// Backoff returns the delay after n earlier retries: first, doubled n times, and at most limit. A negative n counts as
// 0.
func Backoff(first, limit time.Duration, n int) time.Duration {
	n = min(max(n, 0), 63)
	if first > limit>>n {
		return limit
	}
	return first << n
}
