package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

const aboutExplain = `Show what the gateway would do with a request: the accept that wins and those that lose,
the rules and logins that apply, the balancer's choice, and the URL and headers that the
backend gets, or the file that is served. A ws:// or wss:// URL is a WebSocket handshake.

It asks the running gateway, or with --file reads a configuration. Nothing is sent to a
backend or login server, and nothing is counted.

The exit status is 0 for the outcomes forward, file, serve, redirect and relay, and 1 for
login, refuse, unavailable and unknown. With --expect, it is 0 only for that outcome or status.`

var (
	served   = []api.Outcome{api.OutcomeForward, api.OutcomeFile, api.OutcomeServe, api.OutcomeRedirect, api.OutcomeRelay}
	outcomes = slices.Concat(served, []api.Outcome{api.OutcomeLogin, api.OutcomeRefuse, api.OutcomeUnavailable, api.OutcomeUnknown})
)

// NewExplain returns the command 'kzfast explain'. ofFile explains a request using a configuration file instead of a
// running gateway.
func NewExplain(o Options, ofFile func(file string, q api.Inquiry) (*api.Explanation, error)) *cobra.Command {
	var q api.Inquiry
	var file, raw, expect string
	c := command(o, &cobra.Command{
		Use: "explain URL", Short: "Show what the gateway would do with a request", Long: aboutExplain, GroupID: Group, Args: cobra.ExactArgs(1),
		Example: "  kzfast explain http://localhost:8000/api/users\n  kzfast explain https://example.com/admin/ --file gateway.xml --expect login",
	}, func(t *talk, args []string) (err error) {
		if status, _ := strconv.Atoi(expect); t.cmd.Flags().Changed("expect") && (status < 100 || status > 599) && !slices.Contains(outcomes, api.Outcome(expect)) {
			return fail(Usage, "--expect %q: want an HTTP status, or one of %v", expect, outcomes)
		}
		if t.cmd.Flags().Changed("file") && file == "" {
			return fail(Usage, "--file is empty; name a configuration file")
		}
		if q.URL = args[0]; t.cmd.Flags().Changed("raw") {
			if q.Raw, err = os.ReadFile(raw); err != nil || len(q.Raw) == 0 {
				return fail(Usage, "--raw %q: want a readable file with an HTTP/1.1 request", raw)
			}
		}
		e := new(api.Explanation)
		if file == "" {
			noteMember(t, "")
			err = t.send(http.MethodPost, "explain", nil, q, e)
		} else {
			e, err = ofFile(file, q)
		}
		if p, ok := errors.AsType[*api.Problem](err); ok {
			return fail(Usage, "%s", clean(p.Error()))
		} else if err != nil {
			return err
		}
		return explainer{t}.reportExplanation(e, expect)
	})
	c.readsFile = true
	f := c.Flags()
	f.StringVarP(&file, "file", "f", "", "read this configuration `file` instead of asking a running gateway")
	f.StringVarP(&q.Method, "method", "X", "", "request `method` (default GET)")
	f.StringArrayVarP(&q.Headers, "header", "H", nil, "request `header` as 'Name: value'; repeatable")
	f.StringVar(&raw, "raw", "", "`file` with the exact bytes of an HTTP/1.1 request; the URL only selects the listener")
	f.TextVar(&q.Client, "client", netip.Addr{}, "IP `address` of the client (default 203.0.113.1, or that of a loopback listener)")
	f.StringVar(&q.User, "user", "", "assume that the client has logged in with this `name`")
	f.StringSliceVar(&q.Roles, "role", nil, "a `role` of that user; repeatable")
	f.IntSliceVar(&q.AuthStatus, "auth-status", nil, "assume this `status` from the forward authentication server")
	f.StringArrayVar(&q.AuthHeaders, "auth-header", nil, "assume this `header` in its response; repeatable")
	f.StringVar(&expect, "expect", "", "exit with 1 unless the request has this `outcome` or HTTP status")
	c.MarkFlagsMutuallyExclusive("file", "socket", "config", "url")
	c.MarkFlagsMutuallyExclusive("raw", "method")
	c.MarkFlagsMutuallyExclusive("raw", "header")
	return c.Command
}

// An explainer prints explanations.
type explainer struct{ *talk }

// reportExplanation prints e, and returns the error that sets the exit status.
func (t explainer) reportExplanation(e *api.Explanation, expect string) error {
	outcome := string(e.Outcome)
	if e.Status != 0 {
		outcome += fmt.Sprintf(" (%d %s)", e.Status, http.StatusText(e.Status))
	}
	if !t.json {
		t.printExplanation(e, outcome)
	} else if err := t.printJSON(e); err != nil {
		return err
	}
	switch {
	case expect == "" && !slices.Contains(served, e.Outcome):
		return errNo
	case expect != "" && expect != string(e.Outcome) && expect != strconv.Itoa(e.Status):
		return fail(No, "expected %s, but the outcome is %s", expect, clean(outcome))
	}
	return nil
}

func (t explainer) printExplanation(e *api.Explanation, outcome string) {
	t.printField("Outcome", outcome)
	t.printField("Reason", e.Reason)
	t.printField("Remedy", e.Remedy)
	t.printField("Request", e.Request)
	t.printField("Listener", e.Listener)
	t.printField("Client", e.Client)
	t.printField("User", e.User)
	accepts := &table{titles: []string{"ACCEPT", "SERVICE", "CONFIG", "RESULT", "WHY"}}
	for _, a := range e.Accepts {
		accepts.add(a.URI, a.Service, a.Config, a.Result, a.Reason)
	}
	if e.MoreAccepts > 0 {
		accepts.add(fmt.Sprintf("and %d more", e.MoreAccepts))
	}
	rules := &table{titles: []string{"RULE", "SERVICE", "CONFIG", "RESULT", "DETAIL"}}
	for _, r := range e.Rules {
		rules.add(r.Rule, r.Service, r.Config, r.Result, r.Detail)
	}
	files := &table{titles: []string{"FILE", "RESULT"}}
	for _, f := range e.Files {
		files.add(f.Path, cmp.Or(f.Error, "found"))
	}
	for _, l := range []*table{accepts, rules, files} {
		if len(l.rows) > 0 {
			t.println("")
			l.write(t.out, t.colour)
		}
	}
	if e.Balancer != nil {
		t.println("")
		t.printField("Balancer", e.Balancer.Action+" "+e.Balancer.Target, e.Balancer.Reason)
		printVerdicts(t.talk, e.Balancer.Reasons)
	}
	for _, f := range e.Subrequests {
		t.printForwarded("Auth", &f)
	}
	if e.Backend != nil {
		t.printForwarded("Backend", e.Backend)
	}
	if len(e.Headers) > 0 {
		t.println("")
		t.printField("Response", e.Headers...)
	}
}

func (t explainer) printForwarded(label string, f *api.Forwarded) {
	t.println("")
	t.printField(label, append([]string{strings.TrimSpace(f.Method + " " + f.URL)}, f.Headers...)...)
	t.printField("Address", f.Address)
	t.printField("Pool", f.Pool)
	if len(f.Others) > 0 {
		t.printField("Others", append(f.Others, "not chosen for this request: kz:connect.policy is "+f.Policy)...)
	}
}

// printField prints the lines that are not empty, with the label before the first.
func (t explainer) printField(label string, lines ...string) {
	for _, line := range lines {
		if line != "" {
			fmt.Fprintf(t.out, "%-9s %s\n", label, strings.ReplaceAll(clean(line), "\n", "�"))
			label = ""
		}
	}
}
