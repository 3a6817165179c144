package api

import (
	"slices"
	"time"
)

// A Service is one service of one member.
type Service struct {
	Member      string   `json:"member"`
	Name        string   `json:"name"`
	Type        string   `json:"type"`
	Pool        string   `json:"pool,omitempty"`   // the named pool that it is or uses; only the pool has BackEnds
	Parent      string   `json:"parent,omitempty"` // the http.proxy whose WebSockets it carries, and whose backends it shares
	Accepts     []string `json:"accepts"`
	Connects    []string `json:"connects,omitempty"`
	Balances    []string `json:"balances,omitempty"`
	Realm       string   `json:"realm,omitempty"`
	State       string   `json:"state"`            // up, stopped, withdrawn (its back end is gone), skipped
	Reason      string   `json:"reason,omitempty"` // of any other state than up
	Sessions    Kinds    `json:"sessions"`
	Opened      Kinds    `json:"opened"` // since the start
	BytesIn     uint64   `json:"bytesIn"`
	BytesOut    uint64   `json:"bytesOut"`
	MessagesIn  uint64   `json:"messagesIn"`
	MessagesOut uint64   `json:"messagesOut"`
	Refused     uint64   `json:"refused"`
	Errors      uint64   `json:"errors"` // conversations that did not end in order
	LatestError
	BackEnds []Target  `json:"backEnds,omitempty"`
	Health   Health    `json:"health,omitempty"`   // "": well
	Troubles []string  `json:"troubles,omitempty"` // why it is not, each with its remedy
	Failures []Failure `json:"failures,omitempty"`

	ServesConsole bool `json:"servesConsole,omitempty"` // operators reach the Command Center through it
}

// A LatestError is the most recent error of a service.
type LatestError struct {
	LastError   string    `json:"lastError,omitempty"`
	LastErrorAt time.Time `json:"lastErrorAt,omitzero"`
}

// IsPool reports whether s is a named pool, which is listed as a service named pool://NAME, without accepts or traffic.
func (s *Service) IsPool() bool { return s.Type == "pool" }

// WithoutPools deletes the named pools from a list of services, and returns the rest.
func WithoutPools(list []Service) []Service {
	return slices.DeleteFunc(list, func(s Service) bool { return s.IsPool() })
}

// A Failure counts the responses with 502, 503 or 504 that have had one cause, since the start.
type Failure struct {
	Status int    `json:"status"`
	Cause  string `json:"cause"` // refused, timeout, draining, ...
	Text   string `json:"text"`  // explains the latest
	Count  uint64 `json:"count"`
}

// AddFailure adds count responses to the failures of s.
func (s *Service) AddFailure(status int, cause, text string, count uint64) {
	if i := slices.IndexFunc(s.Failures, func(f Failure) bool { return f.Status == status && f.Cause == cause }); i >= 0 {
		s.Failures[i].Count += count
	} else if count > 0 {
		s.Failures = append(s.Failures, Failure{status, cause, text, count})
	}
}

// A Health tells how a service does that takes clients.
type Health string

// What is not well.
const (
	Impaired Health = "impaired" // a back end fails, or keeps clients waiting
	Failing  Health = "failing"  // no backend takes clients, not even as a last resort
)

// Condition is the state of a service in a word for people.
func (s *Service) Condition() string {
	if s.State == "up" && s.Health != "" {
		return string(s.Health)
	}
	return s.State
}

// Kinds are numbers of conversations by what carries them.
type Kinds struct {
	WebSocket uint64 `json:"webSocket"`
	Emulated  uint64 `json:"emulated"`
	Events    uint64 `json:"events"`
	HTTP      uint64 `json:"http"`
	Raw       uint64 `json:"raw"` // tcp and udp
}

// Total is the sum of all kinds.
func (k Kinds) Total() uint64 { return k.WebSocket + k.Emulated + k.Events + k.HTTP + k.Raw }
