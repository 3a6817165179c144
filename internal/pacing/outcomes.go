package pacing

import (
	"math"
	"time"
)

const (
	// The histogram of client wait times has buckets that grow by 9% each, from minClientTimeout to a minute.
	bucketsPerDoubling, numBuckets = 8, 52
	// Histogram entries decay exponentially with the time constant histogramWindow. An entry is ignored once it is
	// below minWeight, which takes a minute.
	histogramWindow, minWeight = 20 * time.Second, 0.05
)

// waitHistograms holds two histograms of recent wait times: one for clients that were served, and one for clients that
// timed out. The zero value is ready to use.
type waitHistograms struct {
	served, timedOut [numBuckets]float32
	decayedAt        time.Time
}

func bucketOf(wait time.Duration) int {
	i := int(bucketsPerDoubling * math.Log2(float64(wait)/float64(minClientTimeout)))
	return min(max(i, 0), numBuckets-1)
}

func (o *waitHistograms) decay(now time.Time) {
	elapsed := now.Sub(o.decayedAt)
	if elapsed < time.Second {
		return
	}
	factor := float32(math.Exp(-elapsed.Seconds() / histogramWindow.Seconds()))
	for i := range numBuckets {
		o.served[i] *= factor
		o.timedOut[i] *= factor
	}
	o.decayedAt = now
}

func (o *waitHistograms) addTimedOut(wait time.Duration) { o.timedOut[bucketOf(wait)]++ }

// addServed records a client that was served after wait. It uses the next lower bucket, so that timer jitter does not
// make the client seem to have a longer timeout than those that left.
func (o *waitHistograms) addServed(wait time.Duration) { o.served[max(bucketOf(wait)-1, 0)]++ }

// waitingPaysOff reports whether waiting longer pays off: above some wait time, more clients were served than timed
// out.
func (o *waitHistograms) waitingPaysOff() bool {
	var surplus float32
	for i := numBuckets - 1; i >= 0 && surplus < minWeight; i-- {
		surplus += o.served[i] - o.timedOut[i]
	}
	return surplus >= minWeight
}

// longestTimeout returns a little more than the longest timeout that has recently been seen among the clients.
func (o *waitHistograms) longestTimeout() time.Duration {
	i := numBuckets - 1
	for i > 0 && o.timedOut[i] < minWeight {
		i--
	}
	return time.Duration(float64(minClientTimeout) * math.Exp2((float64(i)+1.5)/bucketsPerDoubling))
}
