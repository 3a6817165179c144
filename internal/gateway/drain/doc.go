// Package drain takes a member out of service gracefully: it stops new clients from coming, and has the connected ones
// leave at a rate that the other members can take.
//
// [Drainer.Shutdown] does so before the process exits. [Drainer.Drain] does so for an operator, who can cancel it. Both
// are made of the steps in steps.go.
package drain
