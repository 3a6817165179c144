// Package upstream balances the clients of a service over its backends and checks their health.
//
// A [Pool] has one [Backend] for each <connect> of a service or a <kz:pool>, and one [Endpoint] for each address that
// the name of a backend resolves to. Each service uses its pool through a [View].
//
// A client holds a [Lease] on an endpoint for as long as it uses it, and its [Admission] decides
// when it may dial. An [Attempt] acquires the lease and connects the client, for every kind of service:
//
//	Start ─▶ Acquire ─▶ Caller.Dial ─▶ Lease.Connected
//	           ▲  └─▶ Wait    │
//	           └──── Fail ◀───┘
//
// An endpoint goes down when a connection attempt or a probe fails, and comes up when either succeeds; with active
// checks, only a probe brings it up, and an endpoint that joins a pool is untested until its first probe. Clients avoid
// endpoints that are untested or down, and try them only when no other is left.
//
// A pool is configuration. Health, statistics, lease counts and the wait queue are in its [State], which the
// pools of all configurations share, so a reload copies nothing:
//
//	next := upstream.New(backends, upstream.Options{State: state}, log) // changes nothing yet
//	next.Activate()
//	pool.Stop()
//
// These terms are used throughout:
//
//   - A slot is one unit of an endpoint's connection limit. A lease holds at most one.
//   - A pin names the endpoint that has a client's sticky session. It travels in a cookie or header.
//   - A lease is paced once it has met a full listen queue, and held back once it has met a limit on handshakes.
//   - An endpoint is listed while the latest DNS answer has its address, and retired while it is in use after that.
//   - A pool is cut off when this member can reach none of its endpoints.
//
// The files are:
//
//	lease.go       a client's slot and connection; acquire.go: how it gets them
//	retry.go       failed dials and retries, including redials behind a virtual IP
//	admission.go   when a client may proceed
//	policy.go      which endpoint a client gets
//	sticky.go      how a client is recognized, for sticky sessions
//	limits.go      when an endpoint is full
//	view.go        how services share a pool, and move to another
//	queue.go       clients that wait for a free endpoint
//	dispatch.go    how they are served; lane.go: how requests and WebSockets take turns
//	stall.go       how the queue reacts to clients that time out
//	pacing.go      how connections are limited to what a listen queue can hold
//	handshakes.go  how handshakes are limited to what a backend answers in time
//	status.go      5xx responses, and when a request is resent
//	healthstate.go the states of an endpoint, and their transitions
//	health.go      which endpoints are probed; schedule.go: when; probe.go: how a result is applied
//	recovery.go    the share of an endpoint that has returned, or whose clients fail
//	slowstart.go   how that share grows for HTTP requests
//	hold.go        clients that wait while every endpoint refuses connections
//	activecheck.go the result of an active check, and how many in a row change a state
//	resolution.go  which addresses the backends have, and how a client follows one that moves
//	omitted.go     sticky sessions on addresses that a DNS answer omits
//	lastresort.go  the use of endpoints that are down when no other is left
//	relay.go       how clients reach a backend through another member; relaytable.go: for how long
//	condition.go   the summary of a backend's recent past that alarms report; it does not affect routing
//	replicas.go    which addresses count as separate servers, and where a failure is logged
//	traffic.go     the latency and errors of each endpoint
//	drain.go       what an operator has taken out of rotation, and which sessions stay
//	state.go       what outlasts a reload, and how leases move to the next pool
//	snapshot.go    the state that is saved across a binary upgrade
//
// Every gateway of a cluster (a member) has its own pools, with its own health states, limits and statistics. Members
// share the drains of backends, tell each other which addresses they can relay to, and hash clients the same way.
//
// The package opens no connections itself: callers dial, and supply the probe. Acquiring and releasing a lease neither
// locks nor allocates unless it is for a handshake, an attempt fails, clients are waiting, or the client is the first
// after an idle time.
package upstream
