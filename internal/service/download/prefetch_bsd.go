//go:build darwin || dragonfly || freebsd || openbsd

package download

import "os"

// prefetch does nothing here, so a goroutine reads every piece.
func prefetch(*os.File, int64, int64) (cached int64) { return 0 }
