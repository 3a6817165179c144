// Package admin shows a cluster to its operators and does what they ask.
//
//	gateway ─ views ─▶ admin ─▶ JSON, Prometheus, server-sent events, the Command Center
//	other members ◀── the same JSON, over the connections between members
//
// endpoints.go lists all that can be asked for. What it shows comes through the interfaces of
// [Options], which package gateway fills, and every surface reads the same figures. A
// member that is asked about the whole cluster asks the others for their part.
//
//	access   who is let in            alarms     what alarms are raised for
//	api      what the routes answer   record     journal, history, news
//	page     the Command Center       selection  sessions by filters, sorted
//	cli      the commands             metrics    what Prometheus reads
//
// Nothing here runs on an event loop, and nothing a loop waits for.
package admin
