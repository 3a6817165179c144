// Package metrics has every metric of a gateway: its name, labels and meaning in
// [All], and the handler that Prometheus scrapes.
//
// Counters are not kept here. At each scrape a [Source] reads them where they are kept,
// and emits them. docs/reference/metrics.md is made from this package.
package metrics
