//go:build race

package cost

// isRace is set under the race detector, where a sync.Pool drops items at random, so that allocations say nothing.
const isRace = true
