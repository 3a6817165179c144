package main

import (
	"fmt"
	"io"
	"log/slog"

	"github.com/kzfast/kzfast/internal/command/setup"
)

// port80Notes warns users who bring their own certificate that their ACME client may find its port taken.
func port80Notes(p *setup.Plan) []string {
	if !p.HasCertificate() || len(p.Redirects()) == 0 {
		return nil
	}
	return []string{"taking port 80 to redirect it to TLS; add --no-redirect if another program needs that port, such as certbot --standalone"}
}

// printNotes writes notes before the log exists, in a form that does not break a log of that format.
func printNotes(w io.Writer, format string, notes []string) {
	for _, note := range notes {
		if format == "json" {
			slog.New(slog.NewJSONHandler(w, nil)).Warn("flags checked", "note", note)
		} else {
			_, _ = fmt.Fprintf(w, "kzfast: %s\n", note)
		}
	}
}
