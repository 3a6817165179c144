package httpproxy

import "github.com/kzfast/kzfast/engine"

var _ engine.Splicer = (*connection)(nil)
