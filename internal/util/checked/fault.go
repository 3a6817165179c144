package checked

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
)

const (
	// Prefix begins the message of every fault.
	Prefix = "checked build: "
	// ExitStatus is the status with which a fault ends the process, unless [OnFault] has set a handler.
	ExitStatus = 86
)

var faultHandler atomic.Pointer[func(message string)]

// OnFault sets the function that receives fault reports. It is called on the goroutine that finds the fault, which then
// continues. The first line of a message names the fault and has no addresses; stacks follow. With nil, the default, a
// fault is printed to standard error and ends the process with [ExitStatus]. A panic would not work, since the loops
// recover from panics.
func OnFault(handle func(message string)) {
	if handle == nil {
		faultHandler.Store(nil)
		return
	}
	faultHandler.Store(&handle)
}

// report reports a fault together with the caller's stack. No lock may be held.
func report(fault string) {
	var pcs [48]uintptr
	message := Prefix + fault + "\nfound at:" + formatStack(pcs[:runtime.Callers(2, pcs[:])])
	if handle := faultHandler.Load(); handle != nil {
		(*handle)(message)
		return
	}
	fmt.Fprintln(os.Stderr, message)
	os.Exit(ExitStatus)
}

// formatStack returns a newline and a line for each frame.
func formatStack(pcs []uintptr) string {
	var text strings.Builder
	frames := runtime.CallersFrames(pcs)
	for more := len(pcs) > 0; more; {
		var f runtime.Frame
		f, more = frames.Next()
		fmt.Fprintf(&text, "\n\t%s (%s:%d)", lastElement(f.Function), lastElement(f.File), f.Line)
	}
	return text.String()
}

func lastElement(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }
