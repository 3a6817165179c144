package checked

import (
	"bytes"
	"fmt"
	"reflect"
	"runtime"
	"unsafe"
)

// An entry is a released buffer or struct.
type entry struct {
	memory []byte // the struct, or the filled part of the buffer
	size   int    // bytes that the entry keeps from the garbage collector

	// The following fields are set only if the entry is a buffer.
	slice   *[]byte
	length  int // len(*slice) at the time of release
	recycle func()

	// The following fields are set only if the entry is a struct.
	kind     reflect.Type
	snapshot []byte // nil while writes are allowed

	stack [10]uintptr // the call stack of the release
	depth int
}

func bufferEntry(slice *[]byte, recycle func()) *entry {
	e := &entry{memory: fillUsed(*slice), size: cap(*slice), slice: slice, length: len(*slice), recycle: recycle}
	e.recordStack()
	return e
}

func structEntry(x any) *entry {
	v := reflect.ValueOf(x)
	kind := v.Type().Elem()
	size := int(kind.Size())
	e := &entry{memory: unsafe.Slice((*byte)(v.UnsafePointer()), size), size: size, kind: kind}
	e.recordStack()
	return e
}

// recordStack saves the current call stack, without the frames of this package.
func (e *entry) recordStack() { e.depth = runtime.Callers(4, e.stack[:]) }

func (e *entry) address() unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(e.memory)) }

// findWrite describes how the memory has changed since its release, or returns "" if it has not.
func (e *entry) findWrite() string {
	if e.kind != nil {
		return e.findChangedField()
	}
	if p := *e.slice; len(p) != e.length || cap(p) != e.size || unsafe.SliceData(p) != unsafe.SliceData(e.memory) {
		return fmt.Sprintf("the slice was replaced: it had %d bytes, and has %d", e.length, len(p))
	}
	if at := firstWritten(e.memory); at >= 0 {
		return fmt.Sprintf("at byte %d: %q", at, e.memory[at:min(at+32, len(e.memory))])
	}
	return ""
}

func (e *entry) findChangedField() string {
	if e.snapshot == nil || bytes.Equal(e.memory, e.snapshot) {
		return ""
	}
	if e.kind.Kind() == reflect.Struct {
		for f := range e.kind.Fields() {
			if from, to := f.Offset, f.Offset+f.Type.Size(); !bytes.Equal(e.memory[from:to], e.snapshot[from:to]) {
				return "field " + f.Name + " has changed"
			}
		}
	}
	return "the value has changed"
}

func (e *entry) report(fault, detail string) {
	name := "buffer"
	if e.kind != nil {
		name = e.kind.String()
	}
	report(fmt.Sprintf("%s: %s\n%s\nreleased at:%s", fault, name, detail, formatStack(e.stack[:e.depth])))
}
