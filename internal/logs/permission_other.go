//go:build !unix

package logs

// mayWrite cannot tell on a system that runs no gateway.
func mayWrite(string, bool) error { return nil }
