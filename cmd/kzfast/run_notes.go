package main

import (
	"fmt"
	"io"
	"log/slog"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/command/setup"
)

// port80Notes returns a warning if the user supplies a certificate and the gateway takes port 80 for redirects, because
// the user's own ACME client may need that port.
func port80Notes(p *setup.Plan) []string {
	if !p.HasCertificate() || len(p.Redirects()) == 0 {
		return nil
	}
	return []string{"taking port 80 to redirect it to TLS; add --no-redirect if another program needs that port, such as certbot --standalone"}
}

// kindNotes returns a warning if the user asks for a KAAZING file, which flags never generate: it would drop the
// clients' cookies and believe their forwarding headers.
func kindNotes(kind conf.Kind) []string {
	if kind != conf.KaazingFile {
		return nil
	}
	return []string{"ignoring defaults 1.3, because flags always describe a kzfast file; remove --defaults or " + variableOf("defaults")}
}

// printNotes writes messages for the user before logging is set up. It formats them so that they do not corrupt a log
// in the given format.
func printNotes(w io.Writer, format string, notes []string) {
	for _, note := range notes {
		if format == "json" {
			slog.New(slog.NewJSONHandler(w, nil)).Warn("flags checked", "note", note)
		} else {
			_, _ = fmt.Fprintf(w, "kzfast: %s\n", note)
		}
	}
}
