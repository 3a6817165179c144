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

//ci:slow
//ci:must-run
func TestTransparencyFailsOnRelease130(t *testing.T) {
	t.Parallel()
	checkFindsFaults(t, webapp.HTTP(t),
		knownFault{webapp.None, "client | file /app.js | status", "403"},
		knownFault{webapp.Pages, "client | PUT /api/items/1 | status", "403"},
		knownFault{webapp.Pages, "client | PATCH /api/items/cross-origin | status", "403"},
		knownFault{webapp.Grace, "client | POST /api/streams/gemini/ | body", "id:"},
		knownFault{webapp.Grace, "backend | POST /api/live/events/leave | noticed", "false"},
		knownFault{webapp.Compression, "client | POST /api/live/ndjson/finish | growth", "bytes"},
		knownFault{webapp.Pages, "client | file /film.mp4 resumed | status", "200"},
	)
}

//ci:must-run
func TestWithSDKsTransparency(t *testing.T) {
	t.Parallel()
	app := webapp.SDKs(t)
	checkTransparency(t, app)
	t.Run("fails-on-1.3.0", func(t *testing.T) {
		checkFindsFaults(t, app,
			knownFault{webapp.Grace, "client | Google GenAI | error", "JSON"},
			knownFault{webapp.Grace, "client | Google Generative AI | error", "parse"},
			knownFault{webapp.Grace, "client | block reader | error", "JSON"},
		)
	})
}

func TestWithChromiumTransparency(t *testing.T) {
	t.Parallel()
	app := webapp.Browser(t)
	checkTransparency(t, app)
	t.Run("fails-on-1.3.0", func(t *testing.T) {
		checkFindsFaults(t, app,
			knownFault{webapp.None, "client | page | text", "blank"},
			knownFault{webapp.Pages, "client | DELETE own | status", "403"},
			knownFault{webapp.Pages | webapp.Grace, "client | block reader | error", "JSON"},
		)
	})
}
