// Package backends is the family of scenarios in which many clients share a few backends behind one gateway.
//
// A seed gives a plan: when each client arrives, how it behaves, and how long a backend needs for it. The plan is played
// with the gateway's automatic behavior on, and again with it off. The first run must not be worse than the second, no
// client may see another's bytes, and the gateway must have all its capacity back afterwards.
package backends
