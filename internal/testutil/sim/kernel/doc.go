// Package kernel simulates the network side of Linux, for unchanged Go code: hosts, processes, descriptors, TCP, UDP, Unix
// sockets and epoll, in the virtual time of a synctest bubble.
//
//	package net, x/sys/unix, gnet ─▶ syscall (patched by package overlay) ─▶ Process.syscall ─▶ sockets ─▶ Network
//
// Only a build with the overlay can run it; see [Available]. In that build one goroutine runs at a time, until it blocks, so
// neither this package nor its callers need locks. Work takes no virtual time.
//
// Regular files are real. There is no multicast, no IPv6 beyond loopback, no congestion control, and no pipe, io_uring or fork.
package kernel
