// Package webapp has web applications that record what their clients and backends see, and deploys them with or without a
// gateway. It judges nothing: e2e/transparency compares a run through the gateway with a direct one, and e2e/compatibility
// compares the runs through two releases.
//
//	seen := webapp.HTTP(t).Observe(t, webapp.OwnTLS, &webapp.Gateway{Program: program, Options: webapp.Grace})
//	seen["client | PUT /api/items/1 | status"] // "200"
//
// A run must give the same transcript on a busy machine. So an application waits for conditions, and never concludes from a
// timeout that something does not happen: it waits until either the backend or the gateway's admin API shows the outcome.
//
// A [Server] and a [Runtime] run a [Workload] over a slow link instead, and report how long it took.
package webapp
