// Package freeport gives tests ports that nobody else uses: neither another test, nor a gateway
// that runs on the same machine.
//
//	at := freeport.At(t, "127.0.0.1")
package freeport

import (
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"testing"
)

// The system gives ports above to outgoing connections, and to those who ask for any.
const lowest, highest = 10_000, 32_000

// given has the ports that this process got: somebody may not listen yet.
var given sync.Map

// New returns a port that is free for TCP and UDP at every address of the machine.
func New(t testing.TB) int {
	t.Helper()
	for range 1000 {
		port := lowest + rand.IntN(highest-lowest)
		if _, known := given.LoadOrStore(port, true); !known && reserve(port) && free(port) {
			return port
		}
	}
	t.Fatal("no port is free")
	return 0
}

// At returns ip with a port of [New]. It skips the test as [NeedLoopback] does.
func At(t testing.TB, ip string) string {
	t.Helper()
	NeedLoopback(t, ip)
	return net.JoinHostPort(ip, strconv.Itoa(New(t)))
}

// probePidfd makes package os run its one-time check for pidfd support, which forks without holding [syscall.ForkLock].
var probePidfd = sync.OnceFunc(func() {
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Release()
	}
})

func free(port int) bool {
	// A child that is forked meanwhile would hold the port until its exec. On macOS, package net takes this lock itself,
	// so taking it here could deadlock.
	if runtime.GOOS == "linux" {
		probePidfd()
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	at := ":" + strconv.Itoa(port)
	l, err := net.Listen("tcp", at)
	if err != nil {
		return false
	}
	defer l.Close()
	c, err := net.ListenPacket("udp", at)
	if err != nil {
		return false
	}
	c.Close()
	return true
}
