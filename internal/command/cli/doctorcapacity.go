package cli

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/check"
)

// addSizing adds the flags with which 'kzfast doctor' checks this host's capacity instead of querying a gateway.
func addSizing(c *cobra.Command) {
	var load check.PlannedLoad
	flags := c.Flags()
	flags.Int64Var(&load.Clients, "clients", 0, "check whether this host can hold this `number` of clients")
	flags.BoolVar(&load.TLS, "tls", false, "with --clients: they use TLS")
	flags.BoolVar(&load.Proxied, "proxied", false, "with --clients: each has a connection to a backend")
	diagnose := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case !flags.Changed("clients") && (load.TLS || load.Proxied):
			return fail(Usage, "--tls and --proxied need --clients")
		case !flags.Changed("clients"):
			return diagnose(cmd, args)
		case load.Clients < 1 || load.Clients > math.MaxInt32:
			return fail(Usage, "--clients %d: want 1 to %d", load.Clients, math.MaxInt32)
		}
		format := cmd.Flag("format").Value.String()
		if format != "text" && format != "json" {
			return fail(Usage, "-o %s: want text or json", format)
		}
		t := &talk{cmd: cmd, out: cmd.OutOrStdout(), json: format == "json"}
		t.colour = terminal(t.out) && os.Getenv("NO_COLOR") == ""
		return t.printCapacity(check.ThisHost().Check(load))
	}
}

func (t *talk) printCapacity(results []check.CapacityResult) (err error) {
	severities := map[check.CapacityVerdict]api.Severity{check.Undecided: api.Info, check.TooLow: api.Warning}
	var findings api.List[api.Finding]
	out := &table{titles: []string{"CHECK", "RESULT", "WHAT"}}
	for _, r := range results {
		findings.Items = append(findings.Items, api.Finding{Check: r.Check, Severity: severities[r.Verdict], Text: r.Text, Remedy: r.Line})
		out.add(r.Check, cmp.Or(string(severities[r.Verdict]), "ok"), r.Text)
	}
	if t.json {
		err = t.printJSON(findings)
	} else {
		t.print(out)
		_, err = fmt.Fprint(t.out, linesToSet(results))
	}
	if err == nil && slices.ContainsFunc(findings.Items, isFault) {
		return errNo
	}
	return err
}

func linesToSet(results []check.CapacityResult) (text string) {
	for _, place := range check.Platforms() {
		heading := "\n" + string(place) + ":\n"
		for _, r := range results {
			if r.Place == place {
				text, heading = text+heading+"  "+r.Line+"\n", ""
			}
		}
	}
	return text
}
