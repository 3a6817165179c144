//go:build linux

package fleets

import "time"

// After the affinity to an ill member has ended, releasePeriod is long enough for each regular to come back and try twice.
const releasePeriod = maxRegularPause + 2*plainTimeout

// playStory returns when the oracles have seen enough.
func (f *fleet) playStory() {
	f.sleepUntil(onset)
	if !f.Is("incident", "none") {
		f.playIncident()
		f.playFinalPeriod()
		return
	}
	f.beginIllness()
	go f.watchVerdict()
	go f.watchRejections()
	if f.Is("course", "lasting") {
		f.awaitLearning()
		f.playFinalPeriod()
		f.awaitRelease()
		return
	}
	f.playRepair()
	f.playFinalPeriod()
}

// awaitLearning returns when the cluster has noticed a lasting illness, has had every chance to, or no longer fails clients.
func (f *fleet) awaitLearning() {
	f.sleepUntil(f.illSince() + learningTime)
	if !f.showsInClients() {
		return
	}
	victims, visitorsThen := 0, f.visitors
	f.await(func() bool {
		if n := len(f.victims()); n > victims {
			victims, visitorsThen = n, f.visitors
		}
		isHarmless := f.visitors-visitorsThen > maxMissedTurns*f.size
		return f.verdictAt > 0 || victims >= learningVictims || isHarmless
	})
	deadline := f.now() + f.controlDelay()
	f.await(func() bool { return f.verdictAt > 0 || f.now() >= deadline })
}

// playRepair ends the illness, and gives the cluster its time to take the member back. Little traffic meanwhile saves real time.
func (f *fleet) playRepair() {
	f.sleepUntil(onset + passingIllness)
	f.pace = sparsePace
	f.sleepUntil(f.lastChange())
	f.cure()
	f.thinIfRare()
	f.checkReadmission(f.last(), maxReturnAfterIllness)
}

// playFinalPeriod lets the visitors come that the oracles judge, and samples the load.
func (f *fleet) playFinalPeriod() {
	f.pace, f.settledAt = fullPace, f.now()
	f.w.Notef("the final period begins")
	enough := f.visitors + f.finalVisitors
	for f.now() < f.settledAt+f.finalPeriod || f.visitors < enough && !f.isLooping {
		time.Sleep(time.Second)
		f.sampleLoad()
	}
}

func (f *fleet) sampleLoad() {
	var sessions []int
	for _, m := range f.members {
		sessions = append(sessions, m.sessions)
	}
	f.loads = append(f.loads, sessions)
}

// awaitRelease goes on until the users of an avoided member have had their time to get in elsewhere.
func (f *fleet) awaitRelease() {
	if f.verdictAt > 0 && f.hasCookieAffinity() && f.Is("users", "returning") {
		f.pace = sparsePace
		f.sleepUntil(f.verdictAt + affinityGrace + releasePeriod)
	}
}

// await returns when a condition holds, or when a relay loop has ended the traffic.
func (f *fleet) await(isMet func() bool) {
	for !isMet() && !f.isLooping {
		time.Sleep(time.Second)
	}
}
