package checked

import (
	"bytes"
	"reflect"
	"sync"
	"unsafe"
)

// Bounds of each quarantine. The oldest entries leave first.
const (
	maxEntries = 1024
	maxBytes   = 8 << 20
)

// Buffers and structs have separate quarantines, because buffers are released far more often and would push the structs
// out.
var buffers, structs quarantine

// HoldBuffer overwrites the released buffer *slice, whose capacity must not be 0, and puts it in the quarantine. If it
// is still unchanged when it leaves the quarantine, recycle is called, on any goroutine.
func HoldBuffer(slice *[]byte, recycle func()) { buffers.add(bufferEntry(slice, recycle)) }

// Hold keeps the released struct to which x points in the quarantine. Nobody may write to it, unless [Reclaim] has been
// called. What the struct refers to is not checked.
func Hold(x any) {
	if e := structEntry(x); structs.add(e) {
		structs.seal(e)
	}
}

// Reclaim verifies the struct to which x points, and takes it out of the quarantine for reuse. It need not be there any
// more.
func Reclaim(x any) { structs.reclaim(reflect.ValueOf(x).UnsafePointer()).finish() }

// Flush verifies and empties the quarantines.
func Flush() {
	buffers.shrink(0)
	structs.shrink(0)
}

// A quarantine keeps released memory from reuse for a while.
type quarantine struct {
	mu    sync.Mutex
	queue []*entry // oldest first; includes reclaimed entries
	held  map[unsafe.Pointer]*entry
	size  int // total bytes in held
}

// add puts e in the quarantine. If its memory is already there, add reports a double release and returns false.
func (q *quarantine) add(e *entry) bool {
	if first := q.insert(e); first != nil {
		first.report("second release", "it is still in the quarantine")
		return false
	}
	q.shrink(maxEntries)
	return true
}

func (q *quarantine) insert(e *entry) (first *entry) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if first := q.held[e.address()]; first != nil {
		return first
	}
	if q.held == nil {
		q.held = make(map[unsafe.Pointer]*entry)
	}
	q.held[e.address()] = e
	q.queue = append(q.queue, e)
	q.size += e.size
	return nil
}

// seal copies the struct of e, so that any later write to it is detected.
func (q *quarantine) seal(e *entry) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.held[e.address()] == e {
		e.snapshot = bytes.Clone(e.memory)
	}
}

func (q *quarantine) reclaim(address unsafe.Pointer) verdict {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.remove(q.held[address])
}

// shrink removes the oldest entries until at most n entries and maxBytes are left.
func (q *quarantine) shrink(n int) {
	for {
		v, ok := q.removeOldest(n)
		if !ok {
			return
		}
		v.finish()
	}
}

func (q *quarantine) removeOldest(n int) (v verdict, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queue) <= n && q.size <= maxBytes {
		return verdict{}, false
	}
	e := q.queue[0]
	q.queue[0], q.queue = nil, q.queue[1:]
	return q.remove(e), true
}

// remove verifies e under the lock, because the owner of a struct may reuse it as soon as it is not held.
func (q *quarantine) remove(e *entry) verdict {
	if e == nil || q.held[e.address()] != e {
		return verdict{}
	}
	delete(q.held, e.address())
	q.size -= e.size
	return verdict{e, e.findWrite()}
}

// A verdict is the result of verifying an entry. The zero value stands for no entry.
type verdict struct {
	entry *entry
	write string // what has changed; empty for nothing
}

// finish reports the write, or recycles the buffer. No lock may be held.
func (v verdict) finish() {
	switch {
	case v.write != "":
		v.entry.report("write after release", v.write)
	case v.entry != nil && v.entry.recycle != nil:
		v.entry.recycle()
	}
}
