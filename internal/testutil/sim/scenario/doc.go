// Package scenario describes families of simulated scenarios, generates them so that they cover all pairs and triples of
// values, recognizes known faults, and shrinks the scenarios that fail. It knows nothing of gateways, and runs nothing itself.
package scenario
