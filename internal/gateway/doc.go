// Package gateway builds a generation from a configuration: the listeners, the routes behind each, the services, the
// balancer table, and the cluster membership that fills it. A [Gateway] is one generation. Its methods are called in
// the order New, Start, Drain, Stop.
//
// This package and its subjects, such as members, accept and login, translate the model of package conf into the
// options of the leaf packages, so that no leaf imports conf. What a member learns about others arrives as an event on
// one goroutine and leaves as a new immutable snapshot; event loops only load pointers.
//
// Other packages replace or drain a generation, and this one only gives them its parts: reload.go to package reload,
// upgrade.go to the packages upgrade and dryrun, and availability.go to package drain.
package gateway
