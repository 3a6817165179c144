package main

import "strings"

// A patch replaces each occurrence of a text in a file of the standard library. In the replacement, $0 stands for that text.
// No patch adds a line, so stack traces still match the installed source. The functions that they call are in the folder added.
type patch struct{ file, old, new string }

func (p patch) apply(text string) string {
	return strings.ReplaceAll(text, p.old, strings.ReplaceAll(p.new, "$0", p.old))
}

var patches = []patch{
	// A goroutine belongs to a process, which can be stopped.
	{"runtime/runtime2.go", "bubble  *synctestBubble", "$0; process *SimulatedProcess"},
	{"runtime/proc.go", "newg.bubble = callergp.bubble", "$0; newg.process = callergp.process"},
	{"runtime/proc.go", "gp.labels = nil", "$0; gp.process = nil"},
	// A call is a preemption point, and a worker of the garbage collector must not meet one when it wakes up.
	{"runtime/proc.go", "mcall(park_m)", "$0; if gp.process != nil { gp.process.WaitIfStopped() }"},
	{"time/sleep.go", "goFunc, f, nil)", "goFunc, inThisProcess(f), nil)"},
	{"net/lookup.go", `lookupKey := network + "\000" + host`, "$0 + processKey()"},

	// Its system calls, and its waits for descriptors, go to the simulated kernel.
	{"syscall/syscall_linux.go", "\tvar errno uintptr", "\tif isSimulated() { return simulate(trap, a1, a2, a3, a4, a5, a6) };$0"},
	{
		"syscall/syscall_linux.go", "func Syscall(trap, a1, a2, a3 uintptr) (r1, r2 uintptr, err Errno) {",
		"$0 if isSimulated() { return simulate(trap, a1, a2, a3, 0, 0, 0) }",
	},
	{
		"syscall/syscall_linux.go", "func Syscall6(trap, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno) {",
		"$0 if isSimulated() { return simulate(trap, a1, a2, a3, a4, a5, a6) }",
	},
	{
		"internal/syscall/unix/fcntl_unix.go", "val, errno := fcntl(int32(fd), int32(cmd), int32(arg))",
		"r, _, errno := syscall.RawSyscall(syscall.SYS_FCNTL, uintptr(fd), uintptr(cmd), uintptr(arg)); val := int32(r)",
	},
	{"internal/poll/fd_poll_runtime.go", "runtimeCtx uintptr", "$0; poller syscall.Poller"},
	{"internal/poll/fd_poll_runtime.go", "ctx, errno := runtime_pollOpen(uintptr(fd.Sysfd))", "ctx, errno := pd.open(fd.Sysfd)"},
	{"internal/poll/fd_poll_runtime.go", "runtime_pollClose(pd.runtimeCtx)", "pd.poller.Close()"},
	{"internal/poll/fd_poll_runtime.go", "runtime_pollUnblock(pd.runtimeCtx)", "pd.poller.Unblock()"},
	{"internal/poll/fd_poll_runtime.go", "runtime_pollReset(pd.runtimeCtx, ", "pd.poller.Reset("},
	{"internal/poll/fd_poll_runtime.go", "runtime_pollWait(pd.runtimeCtx, ", "pd.poller.Wait("},
	{"internal/poll/fd_poll_runtime.go", "runtime_pollSetDeadline(fd.pd.runtimeCtx, ", "fd.pd.poller.SetDeadline("},

	// Everything runs inside the bubble, so time may advance during any wait, and a channel or a WaitGroup may outlive its bubble.
	{
		"runtime/runtime2.go", "waitReasonSynctestSelect:        true,",
		"$0 waitReasonChanReceive: true, waitReasonChanSend: true, waitReasonSelect: true, waitReasonSemacquire: true," +
			" waitReasonSyncMutexLock: true, waitReasonSyncRWMutexLock: true, waitReasonSyncRWMutexRLock: true, waitReasonSyncWaitGroupWait: true,",
	},
	{"runtime/chan.go", "c.bubble = b", "if !simulation.running { $0 }"},
	{"runtime/time.go", "c.timer = &t.timer", "$0; c.bubble = getg().bubble"},
	{"runtime/time.go", `fatal("stop of synctest timer from outside bubble")`, "return false"}, // a finalizer may try
	{"sync/waitgroup.go", "synctest.IsInBubble()", "false && $0"},
	{"runtime/synctest.go", "if total != 1 {", "if simulation.running { discardGoroutines(bubble) } else $0"},

	// A package that reads the clock during its initialization sees a time shortly before the bubble's.
	{"runtime/proc.go", "close(mainInitDoneChan)", "$0; simulation.initialized = true"},
	{"runtime/time.go", "return time_now()", "if !simulation.initialized { return initializationTime, 0, 0 }; $0"},

	// Goroutines switch only where they block or yield, and the collector runs unnoticed while all of them are blocked.
	{"runtime/proc.go", "pd.schedwhen+forcePreemptNS <= now", "$0 && !simulation.running"},
	{"runtime/proc.go", "func Gosched() {", "$0 if getg().process != nil { goyield(); return }"},
	{"runtime/sema.go", "func internal_sync_nanotime() int64 {", "$0 if b := getg().bubble; b != nil { return b.now }"}, // for fair mutexes
	{"runtime/mgc.go", "func (t gcTrigger) test() bool {", "$0 if simulation.running && t.kind != gcTriggerCycle { return false }"},
	{"runtime/mgc.go", "func GC() {", "$0 if getg().process != nil { return }"},
	{"runtime/mgc.go", "if poolcleanup != nil {", "if poolcleanup != nil && !simulation.running {"},
	{"runtime/mgcscavenge.go", "func (s *scavengerState) wake() {", "$0 if simulation.running { return }"},
	{"runtime/mfinal.go", "func SetFinalizer(obj any, finalizer any) {", "$0 if getg().process != nil { return }"}, // the kernel closes what is left
	{"runtime/synctest.go", "\tfor {\n\t\tunlock(&bubble.mu)", "$0; betweenInstants()"},

	// A scenario may also let them switch before a lock: see kernel.Host.Preempt.
	{"sync/mutex.go", "func (m *Mutex) Lock() {", "$0 if BeforeLock != nil { BeforeLock() }"},

	// The seed decides all that is random.
	{"internal/runtime/maps/runtime_alg.go", "bootstrapRand()", "fixedKey(i)"},
	{"runtime/malloc.go", "randomizeHeapBase = ", "$0 false && "}, // the hash of a netip.Addr includes a pointer
	{"runtime/rand.go", "func rand() uint64 {", "$0 if getg().process != nil { return simulation.mapSeed }"},
	{"runtime/select.go", "cheaprandn(uint32(norder + 1))", "uint32(SimulatedRand() % uint64(norder+1))"},
	{"runtime/time.go", "t.rand = cheaprand()", "t.rand = uint32(nextRandom())"},
	{"math/rand/rand.go", "runtime_rand runtime.rand", "runtime_rand runtime.SimulatedRand"},
	{"math/rand/v2/rand.go", "runtime_rand runtime.rand", "runtime_rand runtime.SimulatedRand"},
	{"net/dnsclient.go", "runtime_rand runtime.rand", "runtime_rand runtime.SimulatedRand"},
	{"os/tempfile.go", "runtime_rand runtime.rand", "runtime_rand runtime.SimulatedRand"},
	{"crypto/internal/sysrand/rand.go", "func Read(b []byte) {", "$0 if readSimulated(b) { return }"},

	// Addresses depend on the collector's timing, so they must not decide the order of a map.
	{"internal/runtime/maps/map.go", "typ.Hasher(", "hashMask(typ) & $0"},
	{"internal/runtime/maps/runtime.go", "typ.Hasher(", "hashMask(typ) & $0"},
	{"internal/runtime/maps/runtime_fast64.go", "memHash64", "hashMask(typ) & $0"},
	{"internal/runtime/maps/table.go", "typ.Hasher(", "hashMask(typ) & $0"},
	{"internal/runtime/maps/table.go", "maxTableCapacity = 1024", "maxTableCapacity = 8192"},
	{"internal/runtime/maps/table.go", "t.split(typ, m)", "checkSplit(typ); $0"},
}
