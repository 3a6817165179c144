package api

import "net/netip"

// An Inquiry is a request that the gateway explains instead of serving it.
type Inquiry struct {
	URL     string     `json:"url"`
	Method  string     `json:"method,omitempty"`
	Headers []string   `json:"headers,omitempty"` // each as "Name: value", like all headers in this file
	Raw     []byte     `json:"raw,omitempty"`     // the request's exact bytes; URL then only selects the listener
	Client  netip.Addr `json:"client,omitzero"`

	// The user and roles that the client is assumed to be logged in with.
	User  string   `json:"user,omitempty"`
	Roles []string `json:"roles,omitempty"`
	// The assumed responses of forward authentication servers. AuthStatus has one status per subrequest, and the last
	// one repeats.
	AuthStatus  []int    `json:"authStatus,omitempty"`
	AuthHeaders []string `json:"authHeaders,omitempty"`

	// IsLocal says that the operator can read the gateway's files. Only such an operator may test passwords, since a
	// dry run does not count login attempts.
	IsLocal bool `json:"-"`
}

// An Outcome is what the gateway would do with a request.
type Outcome string

// The possible outcomes of a request that the gateway is asked to explain.
const (
	OutcomeForward     Outcome = "forward"     // forwarded to a backend
	OutcomeFile        Outcome = "file"        // served from a file of a directory service
	OutcomeServe       Outcome = "serve"       // served by the gateway itself
	OutcomeRedirect    Outcome = "redirect"    // redirected by a service or a balancer
	OutcomeRelay       Outcome = "relay"       // relayed to another member
	OutcomeLogin       Outcome = "login"       // the client has to log in, or a login server decides
	OutcomeRefuse      Outcome = "refuse"      // refused with an error from the gateway
	OutcomeUnavailable Outcome = "unavailable" // refused for now: no backend or member, a drain, or overload
	OutcomeUnknown     Outcome = "unknown"     // the outcome depends on more than this request
)

// An Explanation says what the gateway would do with a request. Each Config field in it is a file name and line number.
type Explanation struct {
	Outcome Outcome  `json:"outcome"`
	Status  int      `json:"status,omitempty"`  // the status, if the gateway generates the response
	Headers []string `json:"headers,omitempty"` // the headers of that response
	Reason  string   `json:"reason,omitempty"`
	Remedy  string   `json:"remedy,omitempty"`

	Listener string `json:"listener,omitempty"`
	Request  string `json:"request,omitempty"` // method, host and path as the rules see them
	Client   string `json:"client,omitempty"`  // the client address as the rules see it
	User     string `json:"user,omitempty"`

	Accepts     []AcceptMatch   `json:"accepts"`               // best match first
	MoreAccepts int             `json:"moreAccepts,omitempty"` // number of non-matching accept URIs left out
	Rules       []RuleResult    `json:"rules"`
	Balancer    *Choice         `json:"balancer,omitempty"`
	Subrequests []Forwarded     `json:"subrequests,omitempty"` // requests to forward authentication servers
	Backend     *Forwarded      `json:"backend,omitempty"`
	Files       []FileCandidate `json:"files,omitempty"`
}

// An AcceptMatch says whether one accept URI matches the request, and why.
type AcceptMatch struct {
	URI     string `json:"uri"`
	Service string `json:"service"`
	Config  string `json:"config"`
	Result  string `json:"result"` // "wins", "loses", or "owner" if only its access rules apply
	Reason  string `json:"reason,omitempty"`
}

// A RuleResult is the result of one admission rule.
type RuleResult struct {
	Rule    string `json:"rule"`
	Service string `json:"service"`
	Config  string `json:"config"`
	Result  string `json:"result"` // passed, assumed, undecided, refused
	Detail  string `json:"detail,omitempty"`
}

// A Forwarded is a request that the gateway would send. For a backend without HTTP it has no method and no headers.
type Forwarded struct {
	Method  string   `json:"method,omitempty"`
	URL     string   `json:"url"`
	Headers []string `json:"headers,omitempty"`
	Address string   `json:"address,omitempty"`
	Pool    string   `json:"pool,omitempty"`   // the named pool that has the backend
	Policy  string   `json:"policy,omitempty"` // the load-balancing policy that chose this backend over Others
	Others  []string `json:"others,omitempty"`
}

// A FileCandidate is a file that a directory service has looked for.
type FileCandidate struct {
	Path  string `json:"path"`
	Error string `json:"error,omitempty"` // why it is not served
}
