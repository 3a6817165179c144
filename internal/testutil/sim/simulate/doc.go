// Simulate runs generated scenarios against whole gateways, on a simulated kernel and clock. Use it through "make simulate".
//
// The parent process generates the scenarios and judges their outcomes. Workers, which are subprocesses of the same binary,
// run one scenario at a time, so that a crash or a hang is a finding like any other.
//
// The exit status is 1 if a finding is not on the list of known faults, and 2 if the run was impossible or interrupted.
package main
