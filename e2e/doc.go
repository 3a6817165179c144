// Package e2e shows the promises of a running cluster with the real binary:
// member processes on loopback addresses of their own, killed, paused,
// partitioned, starved and restarted, and the clients that people use.
//
// Each subject has a package of tests: browser, clients, cluster, compatibility, congestion, docs, endings, httpproxy,
// operations, proxy, reload, resume, reverse, security, soak, storm, streams and transparency. Package smoke has one test of each
// main job, and is the only one that make test runs. What they share is in harness and below it.
// All tests run in this directory, so their paths are relative to it. To run one:
//
//	go -C e2e test -count=1 -run TestKillOneOfThree ./cluster
//
// A fleet is the members of one test:
//
//	f := harness.NewFleet(t, harness.FleetSpec{Members: 3})
//	f.Start()
//	f.Members[2].Kill()
//
// Every fleet has a network of its own, 127.a.b.0/24, and ports that were free
// when it began, so that tests may run beside one another and beside other
// programs. Its members end with the test, and with the test binary however
// that ends; namespaces and folders of a run that was cut short are removed by
// the next one. The logs of a failed test are printed and kept.
//
// The tests of compatibility build the latest release from git, once, into the user's cache, and
// run it beside this tree: its members, clients, configurations and the scripts that people have
// written for it. harness.Latest names the commit. A case is a line in one of their lists, or
//
//	f.Members[0].Program = harness.Latest.Program(t)
//
// A test that needs a program of others, beyond Go, git and Node, is named TestWith and that
// program, and make foreign runs it. make slow runs all others, apart from package streams. One that needs another release
// or takes half a minute gets the marker "//ci:slow", and the full run has it beside other tests that wait.
//
// KZFAST_BIN names the binary to test; without it the one of this tree is
// built once, into bin/built, with the tag checked. A test that measures memory or speed calls
// harness.UsePlainBuild. Figures are printed with -v and decide nothing; what decides are
// the bounds of correctness. The drills of "make soak" (package soak) are no tests: there the
// figures decide, and docs/dev/drills.md says how to read them.
package e2e
