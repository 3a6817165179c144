package memory

import "runtime/metrics"

// Runtime is the memory of the Go runtime, in bytes.
type Runtime struct {
	// Held is the memory that the runtime has taken from the system and not returned, which is what GOMEMLIMIT bounds.
	Held int64
	// Needed is Held without free pages and without the objects allocated since the last
	// collection, most of which are garbage.
	Needed int64
}

// ReadRuntime returns the current memory use of the Go runtime. It does not stop the world.
func ReadRuntime() Runtime {
	samples := [...]metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(samples[:])
	value := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	held, free, objects, live := value(0)-value(1), value(2), value(3), value(4)
	return Runtime{Held: held, Needed: held - free - max(objects-live, 0)}
}
