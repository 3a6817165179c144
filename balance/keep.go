package balance

// A KeptSent is how many clients this balancer has sent to a target, on its way into
// the new process.
type KeptSent struct {
	Balancer, URI string
	Counts        []uint64 // by [Via]
}

// KeepSent describes the counts of all targets.
func (d *Directory) KeepSent() (list []KeptSent) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for ref, s := range d.sent {
		k := KeptSent{ref.balancer, ref.uri, make([]uint64, len(s))}
		for i := range s {
			k.Counts[i] = s[i].Load()
		}
		list = append(list, k)
	}
	return list
}

// ResumeSent adds the counts of the old process.
func (d *Directory) ResumeSent(list []KeptSent) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, k := range list {
		s := d.sentTo(reference{k.Balancer, k.URI})
		for i := range min(len(s), len(k.Counts)) {
			s[i].Add(k.Counts[i])
		}
	}
}
