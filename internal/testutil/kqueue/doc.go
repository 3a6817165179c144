// Package kqueue emulates, on Linux, what package engine uses of macOS and FreeBSD: gnet's kqueue poller, and a few
// system calls. The command in overlay makes Go build the BSD files against it; ".ci/test kqueue" runs their tests.
//
// It reproduces where kqueue differs from epoll: reading and writing are separate filters with separate events, the end
// of a connection is a flag, and a filter belongs to a descriptor rather than to its socket. The sockets are still Linux's,
// but refuse what those systems refuse: some multicast joins, oversized buffers, and SO_LINGER after a shutdown.
package kqueue
