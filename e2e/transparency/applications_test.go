//go:build linux

package transparency

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness/webapp"
)

// Static files, a REST API, streams and a WebSocket, compared in every header and byte. It needs only Go.
//
//ci:must-run // no option breaks an application
func TestTransparency(t *testing.T) {
	t.Parallel()
	checkTransparency(t, webapp.HTTP(t))
}

//ci:must-run
func TestWithSDKsTransparency(t *testing.T) {
	t.Parallel()
	checkTransparency(t, webapp.SDKs(t))
}

func TestWithChromiumTransparency(t *testing.T) {
	t.Parallel()
	checkTransparency(t, webapp.Browser(t))
}
