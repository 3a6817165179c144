package accessmodel

import (
	"iter"
	"math/rand/v2"

	"github.com/kzfast/kzfast/internal/testutil/cost"
)

// Options restrict what is generated.
type Options struct {
	Port       int    // of all accepts
	Seed       uint64 // selects the series of [Cases]
	Portable   bool   // only files that mean the same to the latest release
	Authorized bool   // only clients whose login and network pass every rule
}

// A Case is a configuration, and the requests to send through it.
type Case struct {
	Config   *Config
	Requests []*Request
}

// NewCase reads a case from two recipes, so that a fuzzer can change the requests and keep the configuration. Any bytes
// give a valid configuration, and from 1 to most requests.
func NewCase(o Options, config, requests []byte, most int) Case {
	c := Case{Config: newConfig(o, cost.NewRecipe(config))}
	for r := cost.NewRecipe(requests); len(c.Requests) == 0 || r.More() && len(c.Requests) < most; {
		c.Requests = append(c.Requests, newRequest(o, c.Config, r))
	}
	return c
}

// These many bytes are enough for a configuration, and for the average request.
const configBytes, requestBytes = 128, 48

// Recipes yields n pairs of random recipes for [NewCase], the same on every run.
func Recipes(seed uint64, n, requests int) iter.Seq2[[]byte, []byte] {
	return func(yield func(config, requests []byte) bool) {
		random := rand.New(rand.NewPCG(seed, 1))
		fill := func(size int) []byte {
			data := make([]byte, size)
			for i := range data {
				data[i] = byte(random.Uint32())
			}
			return data
		}
		for range n {
			if !yield(fill(configBytes), fill(requests*requestBytes)) {
				return
			}
		}
	}
}

// Cases yields n random cases with that many random requests each and a few fixed ones, the same on every run.
func Cases(o Options, n, requests int) iter.Seq[Case] {
	return func(yield func(Case) bool) {
		for configRecipe, requestRecipe := range Recipes(o.Seed, n, requests) {
			c := NewCase(o, configRecipe, requestRecipe, requests)
			c.Requests = append(c.Requests, forwardingRequests(o, c.Config)...)
			if !yield(c) {
				return
			}
		}
	}
}

func pick[T any](r *cost.Recipe, choices ...T) T { return choices[r.Intn(len(choices))] }

// oneIn is false once the recipe is used up, so that a short recipe describes a plain case.
func oneIn(r *cost.Recipe, n int) bool { return r.Intn(n) == n-1 }
