package broadcast

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A client of a feed that tells each member something else misses nothing and hears nothing twice, or is told of a gap.
// Where an expression covers what differs, there is none.
//
//ci:sequential
func TestFeedsThatDifferByMember(t *testing.T) {
	testkit.Slow(t)
	for _, c := range []struct {
		name   string
		ignore string
		line   func(number, member int) string // ends with the number, if it has one
		gaps   bool
	}{
		{"timestamp", "", stamped, true},
		{"timestamp that is ignored", `ts=\d+ `, stamped, false},
		{"heartbeat", "", beating, true},
		{"heartbeat that is ignored", `^HEARTBEAT\n$`, beating, false},
		{"order", "", swapped(50), true},
		{"order now and then", "", swapped(1000), true},
	} {
		t.Run(c.name, func(t *testing.T) {
			gaps, returns := 0, 0
			for seed := range uint64(5) {
				synctest.Test(t, func(t *testing.T) {
					o := Options{Bounds: Bounds{End: "\n"}, Resume: Resume{Bytes: 1 << 20, Skew: time.Second}}
					if c.ignore != "" {
						o.Resume.Ignore = regexp.MustCompile(c.ignore)
					}
					heard, came := wanders(t, o, c.line, seed)
					for _, part := range split(heard, "gap") {
						if fault := unlike(part); fault != "" {
							t.Errorf("seed %d: %s without a word", seed, fault)
						}
					}
					gaps += strings.Count(strings.Join(heard, "\n"), "gap")
					returns += came
				})
			}
			if c.gaps != (gaps > 0) {
				t.Errorf("%d gaps in %d returns", gaps, returns)
			}
			t.Logf("%d gaps in %d returns", gaps, returns)
		})
	}
}

func stamped(number, member int) string { return fmt.Sprintf("ts=%d %d\n", number*10+member, number) }

func beating(number, member int) string {
	if number%30 == member*7 {
		return fmt.Sprintf("HEARTBEAT\n%d\n", number)
	}
	return fmt.Sprintf("%d\n", number)
}

// swapped has one member say two neighbours of so many messages in the other order.
func swapped(every int) func(number, member int) string {
	return func(number, member int) string {
		if member == 1 && number%every < 2 {
			number += 1 - 2*(number%every)
		}
		return fmt.Sprintf("%d\n", number)
	}
}

// wanders has a client go from one of two members to the other again and again.
func wanders(t *testing.T, o Options, line func(number, member int) string, seed uint64) (heard []string, returns int) {
	r := rand.New(rand.NewPCG(seed, 28))
	members := []*rig{newRig(t, 1, o), newRig(t, 1, o)}
	feeds := []interface{ Says(string) }{members[0].start(), members[1].start()}
	c := new(traveller)
	for number := range 4000 {
		for i, m := range members {
			feeds[i].Says(line(number, i))
			m.settle()
			m.loops[0].Advance(10 * time.Millisecond)
		}
		time.Sleep(10 * time.Millisecond)
		if number == 700 || number > 700 && r.IntN(40) == 0 {
			if c.recv != nil {
				c.hears(t, r.IntN(30), false) // and the rest is lost
				returns++
			}
			c.comes(members[r.IntN(2)], 0)
		}
	}
	c.hears(t, 1<<20, false)
	return c.heard, returns
}

// split gives the parts of a list between its marks.
func split(list []string, mark string) (parts [][]string) {
	for {
		i := slices.Index(list, mark)
		if i < 0 {
			return append(parts, list)
		}
		parts, list = append(parts, list[:i]), list[i+1:]
	}
}

// unlike tells what is wrong with messages that are each there once. A part may begin and end between two that are swapped.
func unlike(part []string) string {
	times := make(map[int]int)
	least, most := 1<<30, 0
	for _, message := range part {
		fields := strings.Fields(message)
		n, err := strconv.Atoi(fields[len(fields)-1])
		if err != nil {
			continue // a heartbeat
		}
		least, most = min(least, n), max(most, n)
		if times[n]++; times[n] > 1 {
			return fmt.Sprintf("%d is doubled", n)
		}
	}
	for n := least + 2; n < most-1; n++ {
		if times[n] == 0 {
			return fmt.Sprintf("%d is lost", n)
		}
	}
	return ""
}
