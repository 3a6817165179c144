// Package outcomes implements passive health checking: it detects cluster members that fail their clients.
//
//	clients ─▶ Recorder ─▶ Estimate ─▶ report to all members ─▶ Assess ─▶ Verdict
//
// A [Recorder] counts the successes and failures of a service's clients in an [Estimate], which members exchange
// ([AppendReport]). Once a [Tick], each member passes the estimates of all members to [Assess], which applies the rule
// of "Ill members" in docs/reference/balancer.md. All numbers of that rule are in constants.go.
//
// The package reads no clock, and knows nothing about a client but its outcome and its address, which is never
// reported.
package outcomes
