// Package gateway builds one running gateway from a configuration: the event
// loops and their listeners, the routes behind each, the services, the
// balancer table, and the cluster membership that fills it.
//
// This package and those below it connect the leaf packages, and translate the
// model of package conf into their options, so that no leaf imports conf. What a
// member learns about others arrives as an event on one goroutine and leaves as
// a new immutable snapshot; event loops only load pointers.
//
//	New ─▶ Start ─▶ (Drain) ─▶ Stop
//
// A running gateway is replaced in one of two ways:
//
//   - A reload builds the next generation within the process. [Reload] in
//     reload.go lists the steps, and migration.go moves the open connections.
//   - A binary upgrade passes a snapshot and the sockets to a new program.
//     [Gateway.Upgrade] in upgrade.go has the steps of the old process, and
//     restore.go those of the new one.
//
// forecast.go is the dry run of both.
package gateway
