// Package recoverytest applies the driver of package recovery to the queues that a request meets between the HTTP
// server and a backend. The real server, services and pools run on a simulated loop. It has only tests.
package recoverytest
