//go:build !unix

package capacity

func openFilesLimit() int64 { return 0 }
