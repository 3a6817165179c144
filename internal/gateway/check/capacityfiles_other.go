//go:build !unix

package check

func openFilesLimit() int64 { return 0 }
