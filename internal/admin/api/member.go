package api

import (
	"cmp"
	"strings"
	"time"
)

// A State is what a member is about.
type State string

// The states of a member.
const (
	Starting State = "starting"
	Up       State = "up"
	Full     State = "full" // up, and without room for another client
	Draining State = "draining"
	Stopping State = "stopping"
	Left     State = "left"
	Failed   State = "failed"
)

// A Member is one member of the cluster, or the single gateway.
type Member struct {
	ID       string    `json:"id"`       // tcp://172.19.19.4:5942
	Name     string    `json:"name"`     // kz:name, else the id; the host name of a gateway without a cluster
	Instance string    `json:"instance"` // 16 hex digits, new at every start
	Self     bool      `json:"self"`     // the member that answers
	State    State     `json:"state"`
	Since    time.Time `json:"since"`            // when it came to this state
	Paused   bool      `json:"paused,omitempty"` // it has failed, but its process is there and does not answer
	Linked   bool      `json:"linked"`           // a connection to it stands; true for the member itself
	Version  string    `json:"version"`
	Started  time.Time `json:"started"`
	Sessions int       `json:"sessions"` // as it last told
	RTT      float64   `json:"rtt"`      // seconds to it and back; 0: unknown
	Skew     float64   `json:"skew"`     // seconds that its clock is ahead of ours
	// Management is where its services of type management.snmp are reached.
	Management []string `json:"management,omitempty"`
	// MeetingPlaces counts those at which it listens or to which it connects.
	MeetingPlaces int `json:"meetingPlaces,omitempty"`

	Process *Process `json:"process,omitempty"` // nil when it did not answer
	Figures *Figures `json:"figures,omitempty"`
	Silent  string   `json:"silent,omitempty"` // why it does not answer, and what to do

	// Success is the share of recent clients that have succeeded at its balanced services, from 0 to 1; nil if none are known.
	Success *float64 `json:"success,omitempty"`
	Avoided string   `json:"avoided,omitempty"` // why balancers send its clients to other members

	// ShuttingDown says that its drain is part of a shutdown, and so cannot be undone.
	ShuttingDown bool `json:"shuttingDown,omitempty"`
}

// Condition is the state of a member in a word for people.
func (m *Member) Condition() string {
	if m.Paused {
		return "paused"
	}
	return string(m.State)
}

// A Process is what runs a member.
type Process struct {
	Host       string    `json:"host"`
	PID        int       `json:"pid"`
	Go         string    `json:"go"`
	System     string    `json:"system"` // linux/amd64
	Config     string    `json:"config"` // its file
	ConfigHash string    `json:"configHash"`
	Program    string    `json:"program,omitempty"` // path of what it runs, and loads when it reloads
	Time       time.Time `json:"time"`              // its clock
}

// Figures are what a member counts. Those named Total grow until the process ends.
type Figures struct {
	Sessions       int     `json:"sessions"`
	OpenedTotal    uint64  `json:"openedTotal"`
	ClosedTotal    uint64  `json:"closedTotal"`
	RequestsTotal  uint64  `json:"requestsTotal"`  // HTTP requests, handshakes included
	RedirectsTotal uint64  `json:"redirectsTotal"` // clients that its balancers sent on
	RefusedTotal   uint64  `json:"refusedTotal"`   // clients that were turned away
	BytesInTotal   uint64  `json:"bytesInTotal"`   // payload
	BytesOutTotal  uint64  `json:"bytesOutTotal"`
	MessagesIn     uint64  `json:"messagesInTotal"`
	MessagesOut    uint64  `json:"messagesOutTotal"`
	HandshakeP99   float64 `json:"handshakeP99"` // seconds, of the last minute
	Connections    int     `json:"connections"`
	QueuedBytes    int64   `json:"queuedBytes"` // for clients that read slowly
	CPU            float64 `json:"cpu"`         // of the cores that the member may use, 0 to 1
	Memory         uint64  `json:"memory"`      // resident
	MemoryLimit    uint64  `json:"memoryLimit"` // 0: none
	Files          int     `json:"files"`
	FilesLimit     int     `json:"filesLimit"`
	Goroutines     int     `json:"goroutines"`
	LoopLag        float64 `json:"loopLag"` // seconds until the slowest event loop answered

	// The history is stored by position, so new figures go last.
	NewSessionsTotal  uint64 `json:"newSessionsTotal"`  // OpenedTotal without plain HTTP requests
	ServerErrorsTotal uint64 `json:"serverErrorsTotal"` // responses with a status of 500 or above
}

// Is tells whether somebody means m by its id, name or instance.
func (m Member) Is(which string) bool {
	return which != "" && (which == m.ID || which == m.Name || which == m.Instance)
}

// Alive tells whether a member can be asked.
func (m Member) Alive() bool { return m.State != Failed && m.State != Left }

// StandaloneID is the id of a gateway without a cluster. People know such a gateway by its host name.
const StandaloneID = "tcp://standalone:0"

// Title is how people know a member.
func (m Member) Title() string { return strings.TrimPrefix(cmp.Or(m.Name, m.ID), "tcp://") }

// A Cluster is the overview: all members with their figures.
type Cluster struct {
	Name     string        `json:"name,omitempty"` // "" for a single gateway
	Sentence string        `json:"sentence"`
	At       time.Time     `json:"at"`
	Members  []Member      `json:"members"` // the one that answers first
	States   map[State]int `json:"states"`
	Alarms   []Alarm       `json:"alarms"`
}

// A Series is the history of one figure of one member. A value that is not known is null.
type Series struct {
	Member string     `json:"member"`
	Figure string     `json:"figure"`
	Start  time.Time  `json:"start"` // of the first value
	Step   float64    `json:"step"`  // seconds between two values
	Values []*float64 `json:"values"`
}
