package outcomes

import (
	"strings"
	"testing"
)

// play assesses members after each second of their stories, and returns the verdicts on each member, one letter a second.
// In a story, 's' is a second with ten successes, 'f' one with ten failures, '1' one with a single failure, and '.' one without clients.
func play(enforces bool, stories ...string) []string {
	members, verdicts := make([]Evidence, len(stories)), make([]string, len(stories))
	for second := range stories[0] {
		for i, story := range stories {
			members[i].IsServing = true
			switch story[second] {
			case 's':
				members[i].Add(Batch{At: at(second), Successes: 10})
			case 'f':
				members[i].Add(Batch{At: at(second), Failures: 10})
			case '1':
				members[i].Add(Batch{At: at(second), Failures: 1})
			}
		}
		for i, a := range Assess(members, enforces, at(second)) {
			members[i].Previous = a
			verdicts[i] += letter(a.Verdict)
		}
	}
	return verdicts
}

func letter(v Verdict) string {
	switch {
	case v.IsTrialDue:
		return "T"
	case v.ReleasesAffinity:
		return "R"
	case v.IsAvoided:
		return "A"
	case v.IsIll:
		return "i"
	}
	return "-"
}

func TestAssess(t *testing.T) {
	times := strings.Repeat
	for name, c := range map[string]struct{ own, other, want string }{
		"fails alone":                   {"ssfffff", "sssssss", "----AAA"},
		"eleven failures":               {"sf1....", "sssssss", "-------"},
		"twelve failures":               {"sf1.1..", "sssssss", "----AAA"},
		"a success ends the verdict":    {"ffffsff", "sssssss", "--AA---"},
		"the other is idle":             {"ssfffff", ".......", "----AAA"},
		"the idle one fails too":        {"ffffffff", ".....1..", "--AAA---"},
		"the other has failed long ago": {"ff" + "s" + times(".", 50) + "fff", "ff" + times(".", 54), times("-", 55) + "A"},
		"all fail":                      {"ssfffff", "ssfffff", "-------"},
		"the other reports late":        {"ssfffff", "ssssfff", "-------"},
		"the other recovers first":      {"fffffffs", "fffffsss", "--------"},
		"is idle after a shared outage": {"ffff.......", "ffffsssssss", "-----------"},
		"fails on after that":           {"ffffffff", "ffffssss", "------AA"},
		"a shared outage ends it":       {"ffffffff", "ssssffff", "--AAA---"},
		"a bad client does not end it":  {"ffffffff", "ssss11ss", "--AAAAAA"},
		"the first trial":               {"ff" + times(".", 7), times("s", 9), "--AAAATTT"},
		"a failed trial doubles the wait": {
			"fff....1" + times(".", 11), times("s", 19), "--AAAAAA" + times("A", 9) + "TT",
		},
		"a quiet verdict lapses, and returns with the next failure": {
			"ff" + times(".", 51) + "1", times("s", 54), "--AAAA" + times("T", 45) + "--R",
		},
		"affinity is released after 30 s": {times("f", 34), times("s", 34), "--" + times("A", 30) + "RR"},
		"seconds do not count while the other fails": {
			times("f", 40), "ssss" + times("1", 6) + times("s", 30), "--" + times("A", 36) + "RR",
		},
		"the longest wait": {
			times("f", 60) + times(".", 41), times("s", 101), "--" + times("A", 30) + times("R", 67) + "TT",
		},
	} {
		got := play(true, c.own, c.other)
		if got[0] != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got[0], c.want)
		}
		if strings.Trim(got[1], "-") != "" {
			t.Errorf("%s: the other member has the verdicts %s", name, got[1])
		}
	}
}

func TestAtMostHalfOfTheMembersAreAvoided(t *testing.T) {
	got := play(true, "sffffffff", "fffffssss", "sssssssss")
	if want := "---iiAAAA --AAA---- ---------"; strings.Join(got, " ") != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestObservingOnlyNamesTheIllMember(t *testing.T) {
	if got := play(false, "fffff", "sssss")[0]; got != "--iii" {
		t.Errorf("got %s", got)
	}
}

func TestMemberThatTakesNoClientsIsNoComparison(t *testing.T) {
	members := []Evidence{{IsServing: true}, {}}
	for second := range 10 {
		members[0].Add(Batch{At: at(second), Failures: 10})
		if members[0].Previous = Assess(members, true, at(second))[0]; members[0].Previous.IsIll {
			t.Fatal("the only member that serves is ill")
		}
	}
}
