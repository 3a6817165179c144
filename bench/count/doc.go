// Package count turns valgrind's output into the cost of one operation, and compares costs with recorded ones.
//
//	short run ─▶ Totals ─┐
//	                     ├─ PerOperation ─▶ Cost ─▶ tables, Record
//	long run  ─▶ Totals ─┘
//
// It starts no process: package run does. docs/dev/benchmarks.md has the method.
package count
