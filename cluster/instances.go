package cluster

import "time"

// instances indexes the other members that are online or have failed, by instance number. It is immutable.
type instances map[uint64]Other

func (c *Cluster) publishInstances() {
	index := make(instances)
	for _, o := range c.reg.others(time.Now(), 0) {
		if o.Online || !o.Left {
			index[o.Instance] = o
		}
	}
	c.instances.Store(&index)
}

// FindInstance returns the other member with that instance if it is online, or has been declared dead less than
// tolerance ago and so may only be frozen. A member that has left or restarted is not found. FindInstance takes no
// lock.
func (c *Cluster) FindInstance(instance uint64, tolerance time.Duration) (Member, bool) {
	o, ok := (*c.instances.Load())[instance]
	return o.Member, ok && (o.Online || time.Since(o.Since) < tolerance)
}
