package main

// A goroutine that takes a mutex may lose the processor first; see kernel.Host.Preempt.
func init() {
	patches = append(patches, patch{"sync/mutex.go", "func (m *Mutex) Lock() {", "$0 if BeforeLock != nil { BeforeLock() }"})
}
