package api

import "net/netip"

// An Inquiry is a request that the gateway explains instead of serving it.
type Inquiry struct {
	URL     string     `json:"url"`
	Method  string     `json:"method,omitempty"`
	Headers []string   `json:"headers,omitempty"` // as "Name: value", like all headers here
	Raw     []byte     `json:"raw,omitempty"`     // the request's exact bytes; URL then only selects the listener
	Client  netip.Addr `json:"client,omitzero"`

	// A login to assume.
	User  string   `json:"user,omitempty"`
	Roles []string `json:"roles,omitempty"`
	// The responses to assume of forward authentication servers: a status for each question, of which the last repeats.
	AuthStatus  []int    `json:"authStatus,omitempty"`
	AuthHeaders []string `json:"authHeaders,omitempty"`

	// IsLocal says that the operator can read the gateway's files. Others may not test passwords, since no attempt is counted.
	IsLocal bool `json:"-"`
}

// An Outcome is what becomes of a request.
type Outcome string

// The outcomes.
const (
	OutcomeForward     Outcome = "forward"     // to a backend
	OutcomeFile        Outcome = "file"        // of a directory
	OutcomeServe       Outcome = "serve"       // by the gateway itself
	OutcomeRedirect    Outcome = "redirect"    // by a service or a balancer
	OutcomeRelay       Outcome = "relay"       // to a member
	OutcomeLogin       Outcome = "login"       // the client has to log in, or a login server decides
	OutcomeRefuse      Outcome = "refuse"      // with an error of the gateway
	OutcomeUnavailable Outcome = "unavailable" // for now: no backend or member, a drain, or no room
	OutcomeUnknown     Outcome = "unknown"     // it depends on more than this request
)

// An Explanation says what the gateway would do with a request. Each Config in it is a file and line.
type Explanation struct {
	Outcome Outcome  `json:"outcome"`
	Status  int      `json:"status,omitempty"`  // of a response that the gateway generates
	Headers []string `json:"headers,omitempty"` // of that response
	Reason  string   `json:"reason,omitempty"`
	Remedy  string   `json:"remedy,omitempty"`

	Listener string `json:"listener,omitempty"`
	Request  string `json:"request,omitempty"` // method, host and path as the rules see them
	Client   string `json:"client,omitempty"`  // likewise
	User     string `json:"user,omitempty"`

	Accepts     []AcceptMatch   `json:"accepts"`               // the closest first
	MoreAccepts int             `json:"moreAccepts,omitempty"` // that have lost, and are not listed
	Rules       []RuleResult    `json:"rules"`
	Balancer    *Choice         `json:"balancer,omitempty"`
	Subrequests []Forwarded     `json:"subrequests,omitempty"` // to forward authentication servers
	Backend     *Forwarded      `json:"backend,omitempty"`
	Files       []FileCandidate `json:"files,omitempty"`
}

// An AcceptMatch says how one accept relates to the request.
type AcceptMatch struct {
	URI     string `json:"uri"`
	Service string `json:"service"`
	Config  string `json:"config"`
	Result  string `json:"result"` // wins, owner, loses
	Reason  string `json:"reason,omitempty"`
}

// A RuleResult is one step of the admission.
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
	Policy  string   `json:"policy,omitempty"` // that has chosen it over Others
	Others  []string `json:"others,omitempty"`
}

// A FileCandidate is a file that a directory has looked for.
type FileCandidate struct {
	Path  string `json:"path"`
	Error string `json:"error,omitempty"` // why it is not served
}
