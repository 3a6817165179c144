// Package snmp is the service type management.snmp: SNMPv2c in binary WebSocket messages, as
// KAAZING Gateway's Command Center page and its operators' scripts speak it
// (management.md §2.1 to §2.4).
//
//	event loop ── request ──▶ worker ── views of package admin
//	conversation ◀── answer, notifications ──┘
//
// An event loop only puts requests together. One goroutine, the worker, answers those of all
// operators in turn, since reading many sessions takes time; it also samples the machine and
// sends notifications, while somebody has subscribed. What it knows belongs to it alone.
//
// The page fails at what it does not expect: an unknown type of value or an unknown object of
// the configuration opens alert boxes. So there is nothing here but what the specification
// lists.
package snmp
