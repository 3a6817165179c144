package clustertest

import (
	"testing/synctest"
	"time"
)

// Partition cuts these members off from all other hosts of the network. It replaces the previous partition.
func (c *Cluster) Partition(side ...int) {
	c.Notef("partition %v", side)
	var addrs []string
	for _, i := range side {
		addrs = append(addrs, Addr(i))
	}
	c.Net.Split(addrs...)
}

// Heal ends the partition.
func (c *Cluster) Heal() {
	c.Notef("heal")
	c.Net.Heal()
}

// Chaos applies random partitions, heals, crashes, stops and restarts, up to 10 s apart. One member always keeps running,
// though not always the same one. afterStep, unless nil, is called after each pause. At the end, Chaos heals the network,
// starts all members, and waits until they have converged.
func (c *Cluster) Chaos(steps int, afterStep func()) {
	c.T.Helper()
	for range steps {
		c.randomFault()
		time.Sleep(time.Duration(c.Rand.Int64N(int64(10 * time.Second))))
		synctest.Wait()
		if afterStep != nil {
			afterStep()
		}
	}
	c.Heal()
	c.StartAll(c.size)
}

func (c *Cluster) randomFault() {
	i := 1 + c.Rand.IntN(c.size)
	switch fault := c.Rand.IntN(5); {
	case c.running[i] == nil:
		c.Start(i)
	case fault == 0:
		c.Partition(i, 1+c.Rand.IntN(c.size))
	case fault == 1 || len(c.running) == 1:
		c.Heal()
	case fault == 2:
		c.Crash(i)
	case fault == 3:
		c.Stop(i)
	default:
		c.Crash(i)
		c.Start(i)
	}
}
