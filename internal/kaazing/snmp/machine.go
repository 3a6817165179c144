package snmp

import (
	"maps"
	"runtime"
	"runtime/metrics"
	"slices"
	"time"

	"github.com/prometheus/procfs"
)

// A machine reads what /proc tells of the host. Where there is no /proc, everything is 0.
type machine struct {
	fs    procfs.FS
	there bool
	names []string // of the network cards; the page wants the same ones for as long as it looks
	last  reading
}

// A reading is the host at one moment. What is a rate is so since the one before.
type reading struct {
	at      time.Time
	used    []procfs.CPUStat
	traffic procfs.NetDev

	uptime     float64      // seconds
	memory     [3]uint64    // free, used, all
	swap       [3]uint64    // the same
	processors [][9]float64 // percent: combined, idle, irq, nice, softIrq, stolen, sys, user, wait
	busy       float64      // percent of all processors
	cards      [][8]float64 // received: bytes, bytes a second, dropped, errors; the same of sent
}

func (m *machine) open() {
	fs, err := procfs.NewDefaultFS()
	m.fs, m.there = fs, err == nil
}

// read gives a reading that is not older than age.
func (m *machine) read(now time.Time, age time.Duration) *reading {
	if now.Sub(m.last.at) < age && !m.last.at.IsZero() {
		return &m.last
	}
	r := reading{at: now}
	if m.there {
		m.processors(&r)
		m.memory(&r)
		m.traffic(&r)
	}
	m.last = r
	return &m.last
}

func (m *machine) processors(r *reading) {
	s, err := m.fs.Stat()
	if err != nil {
		return
	}
	r.uptime = r.at.Sub(time.Unix(int64(s.BootTime), 0)).Seconds()
	for i := range int64(len(s.CPU)) {
		r.used = append(r.used, s.CPU[i])
		var before procfs.CPUStat
		if i < int64(len(m.last.used)) {
			before = m.last.used[i]
		}
		p := shares(before, s.CPU[i])
		r.processors = append(r.processors, p)
		r.busy += p[0] / float64(len(s.CPU))
	}
}

// shares are the percentages of a processor's time between two readings.
func shares(a, b procfs.CPUStat) (p [9]float64) {
	p = [9]float64{
		0, b.Idle - a.Idle, b.IRQ - a.IRQ, b.Nice - a.Nice, b.SoftIRQ - a.SoftIRQ, b.Steal - a.Steal,
		b.System - a.System, b.User - a.User, b.Iowait - a.Iowait,
	}
	all := 0.0
	for i := range p {
		p[i] = max(0, p[i])
		all += p[i]
	}
	for i := range p {
		p[i] = decimals(100 * p[i] / max(all, 1e-9))
	}
	p[0] = decimals(p[7] + p[6] + p[3] + p[8])
	return p
}

func (m *machine) memory(r *reading) {
	i, err := m.fs.Meminfo()
	if err != nil {
		return
	}
	sizes := func(all, free *uint64) [3]uint64 {
		if all == nil || free == nil {
			return [3]uint64{}
		}
		return [3]uint64{*free << 10, (*all - *free) << 10, *all << 10}
	}
	r.memory, r.swap = sizes(i.MemTotal, i.MemFree), sizes(i.SwapTotal, i.SwapFree)
}

func (m *machine) traffic(r *reading) {
	cards, err := m.fs.NetDev()
	if err != nil {
		return
	}
	if m.names == nil {
		m.names = slices.Sorted(maps.Keys(cards))
	}
	r.traffic = cards
	for _, name := range m.names {
		c, before, t := cards[name], m.last.traffic[name], r.at.Sub(m.last.at).Seconds()
		rate := func(now, before uint64) float64 {
			if m.last.at.IsZero() || now < before {
				return 0
			}
			return decimals(float64(now-before) / t)
		}
		r.cards = append(r.cards, [8]float64{
			float64(c.RxBytes), rate(c.RxBytes, before.RxBytes), float64(c.RxDropped), float64(c.RxErrors),
			float64(c.TxBytes), rate(c.TxBytes, before.TxBytes), float64(c.TxDropped), float64(c.TxErrors),
		})
	}
}

// system is E.5: the host's memory, and that of this process in the place of a Java machine's.
func (a *agent) system() (l objects) {
	r := a.machine.read(a.now, fresh)
	l.row([]int{5}, []int{0}, 1, runtime.GOOS, scaled(r.uptime), r.memory[0], r.memory[1], r.memory[2], r.swap[0], r.swap[1], r.swap[2], scaled(r.busy))
	l.add(`["osName","uptimeSeconds","totalFreeMemory","totalUsedMemory","totalMemory","totalFreeSwap","totalUsedSwap","totalSwap","cpuPercentage"]`, 5, 30, 0)
	l.add(sampled(hostData(r)), 5, 31, 0)
	l.add(`["classesLoaded","totalClassesLoaded","totalClassesUnloaded","memHeapInitSize","memHeapUsed","memHeapCommitted","memHeapMaxSize",`+
		`"memNonHeapInitSize","memNonHeapUsed","memNonHeapCommitted","memNonHeapMaxSize","threadingLiveThreads","threadingPeakThreads","threadingTotalThreads"]`, 5, 40, 0)
	l.add(sampled(processData(r)), 5, 41, 0)
	return l
}

// processors is E.6.
func (a *agent) processors() (l objects) {
	r := a.machine.read(a.now, fresh)
	for i, p := range r.processors {
		l.row([]int{6, 1}, []int{i + 1}, 1, i+1, i)
		for c, v := range p {
			l.add(scaled(v), 6, 1, c+3, i+1)
		}
		l.add(asJSON(p), 6, 1, 12, i+1)
	}
	l.row([]int{6}, []int{0}, 2, len(r.processors), `["combined","idle","irq","nice","softIrq","stolen","sys","user","wait"]`, sampled(processorData(r)))
	return l
}

// cards is E.7.
func (a *agent) cards() (l objects) {
	r := a.machine.read(a.now, fresh)
	for i, c := range r.cards {
		l.row([]int{7, 1}, []int{i + 1}, 1, i+1, i, a.machine.names[i])
		for k, v := range c {
			if k == 1 || k == 5 {
				v *= 1000
			}
			l.add(uint64(v), 7, 1, k+4, i+1)
		}
		l.add(asJSON(c), 7, 1, 12, i+1)
	}
	names := append([]string{}, a.machine.names...)
	l.row([]int{7}, []int{0}, 2, asJSON(names),
		`["rxBytes","rxBytesPerSecond","rxDropped","rxErrors","txBytes","txBytesPerSecond","txDropped","txErrors"]`, sampled(cardData(r)))
	return l
}

// A sample is one reading as the page's charts take it.
type sample map[string]any

// sampled is the value of an object that has samples.
func sampled(list ...sample) string { return asJSON(list) }

func hostData(r *reading) sample {
	return sample{"readTime": r.at.UnixMilli(), "systemData": []any{
		runtime.GOOS, decimals(r.uptime), r.memory[0], r.memory[1], r.memory[2], r.swap[0], r.swap[1], r.swap[2], decimals(r.busy),
	}}
}

func processorData(r *reading) sample {
	return sample{"readTime": r.at.UnixMilli(), "cpuData": append([][9]float64{}, r.processors...), "cpuPercentage": decimals(r.busy)}
}

func cardData(r *reading) sample {
	return sample{"readTime": r.at.UnixMilli(), "nicData": append([][8]float64{}, r.cards...)}
}

// processData has for each figure of a Java machine what comes nearest to it.
func processData(r *reading) sample {
	names := []string{
		"/memory/classes/heap/objects:bytes", "/memory/classes/heap/free:bytes", "/memory/classes/heap/unused:bytes", "/gc/gomemlimit:bytes",
		"/memory/classes/heap/stacks:bytes", "/memory/classes/metadata/mspan/inuse:bytes", "/memory/classes/metadata/mcache/inuse:bytes",
		"/sched/goroutines:goroutines",
	}
	samples, v := make([]metrics.Sample, len(names)), make([]uint64, len(names))
	for i := range samples {
		samples[i].Name = names[i]
	}
	metrics.Read(samples)
	for i, s := range samples {
		if s.Value.Kind() == metrics.KindUint64 {
			v[i] = s.Value.Uint64()
		}
	}
	most := v[3]
	if most >= 1<<62 { // there is no limit
		most = r.memory[2]
	}
	other := v[4] + v[5] + v[6]
	return sample{"readTime": r.at.UnixMilli(), "jvmData": []uint64{0, 0, 0, 0, v[0], v[0] + v[1] + v[2], most, 0, other, other, 0, v[7], v[7], v[7]}}
}
