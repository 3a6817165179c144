package pacing

import (
	"math"
	"time"
)

const (
	// The histogram of client wait times has buckets that grow by 9% each, from minPatience to a minute.
	bucketsPerDoubling, numBuckets = 8, 52
	// A histogram entry decays to 1/e in outcomeWindow, and is ignored below minWeight, which takes a minute.
	outcomeWindow, minWeight = 20 * time.Second, 0.05
)

// outcomes holds two histograms of recent wait times: one for clients that were served, and one for clients that timed
// out. The zero value is ready to use.
type outcomes struct {
	served, departed [numBuckets]float32
	fadedAt          time.Time
}

func bucketOf(wait time.Duration) int {
	i := int(bucketsPerDoubling * math.Log2(float64(wait)/float64(minPatience)))
	return min(max(i, 0), numBuckets-1)
}

func (o *outcomes) fade(now time.Time) {
	elapsed := now.Sub(o.fadedAt)
	if elapsed < time.Second {
		return
	}
	factor := float32(math.Exp(-elapsed.Seconds() / outcomeWindow.Seconds()))
	for i := range numBuckets {
		o.served[i] *= factor
		o.departed[i] *= factor
	}
	o.fadedAt = now
}

func (o *outcomes) addDeparted(wait time.Duration) { o.departed[bucketOf(wait)]++ }

// addServed records a client that was served after wait. It uses the next lower bucket, so that timer jitter does not make
// the client seem to have a longer timeout than those that left.
func (o *outcomes) addServed(wait time.Duration) { o.served[max(bucketOf(wait)-1, 0)]++ }

// rewardPatience reports whether waiting longer pays off: above some wait time, more clients were served than timed out.
func (o *outcomes) rewardPatience() bool {
	var surplus float32
	for i := numBuckets - 1; i >= 0 && surplus < minWeight; i-- {
		surplus += o.served[i] - o.departed[i]
	}
	return surplus >= minWeight
}

// longestPatience returns a little more than the longest timeout that has recently been seen among the clients.
func (o *outcomes) longestPatience() time.Duration {
	i := numBuckets - 1
	for i > 0 && o.departed[i] < minWeight {
		i--
	}
	return time.Duration(float64(minPatience) * math.Exp2((float64(i)+1.5)/bucketsPerDoubling))
}
