package api

import "time"

// A Configuration is the one in effect on a member. Secrets are masked.
type Configuration struct {
	Member   string    `json:"member"`
	File     string    `json:"file"`
	Hash     string    `json:"hash"` // equal on members whose configurations mean the same
	Settings []Setting `json:"settings"`

	Kind        string `json:"kind,omitempty"`        // "kzfast file" or "KAAZING file"; a member of release 1.9.0 reports none
	KindSummary string `json:"kindSummary,omitempty"` // Kind, and what follows from it
}

// A Setting is one value that is in effect.
type Setting struct {
	Path    string `json:"path"` // service echo/accept-options/ws.inactivity.timeout
	Value   string `json:"value"`
	Line    int    `json:"line,omitempty"`    // 0: a default
	File    string `json:"file,omitempty"`    // that it stands in; "" for the configuration's own
	PerHost bool   `json:"perHost,omitempty"` // differs between members by its nature: an address, a host name
}

// A Difference is a setting that is not the same on all members.
type Difference struct {
	Path   string            `json:"path"`
	Values map[string]string `json:"values"` // by member; no entry: not set there
}

// Differences lists the settings that should be the same on all members and are not.
type Differences struct {
	List[Difference]
	Backends []Difference `json:"backends,omitempty"` // remote backends that differ, which may be intended
}

// A Certificate is one that clients or other servers are shown.
type Certificate struct {
	Member  string    `json:"member"`
	Store   string    `json:"store"` // file
	Alias   string    `json:"alias"`
	Names   []string  `json:"names"`
	Subject string    `json:"subject"`
	Issuer  string    `json:"issuer"`
	From    time.Time `json:"from"`
	Until   time.Time `json:"until"`
	Trusted bool      `json:"trusted,omitempty"` // of the trust store: an authority

	// What is wrong with it, or with one that is served between it and its root: it ends soon, has ended, or is not valid yet.
	Severity Severity `json:"severity,omitempty"`
	Fault    string   `json:"fault,omitempty"`
}
