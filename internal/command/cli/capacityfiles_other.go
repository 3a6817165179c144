//go:build !unix

package cli

func openFilesLimit() int64 { return 0 }
