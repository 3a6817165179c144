// Package sessions is the family of simulated scenarios in which one client talks to one backend through gateways.
//
// A scenario becomes a script for each end. The scripts run twice: over a direct connection, which is the control, and
// through real gateways, beside a bystander's session and while an operator acts.
//
//	control   client ◀──────────────────────────────▶ backend
//	subject   client ◀─▶ front gateway (◀─▶ back) ◀─▶ backend
//
// The control uses the backend's carrier at both ends. Each end keeps an account of what it sent, handled and was told, and
// the oracle compares the accounts of the two runs. A difference is a finding unless one of the rules in exceptions.go
// allows it. None of them allows a loss with a success at both ends; see silentlosses.go. The gateways' timers keep their
// defaults.
package sessions
