package conf

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// reloadConditions introduce the items of the manual's list.
var reloadConditions = []struct {
	class ReloadClass
	text  string
}{
	{NewProcess, ""},
	{NewProcessForAdmission, "if it alters who may join the cluster"},
	{NewProcessForTunnels, "if it alters or removes an existing tunnel endpoint or its names"},
	{NewProcessForUDP, "if it alters the address or interface of a UDP port that stays open"},
}

// newProcessList returns the manual's list of the options that need a new process.
func newProcessList() string {
	var list strings.Builder
	for _, c := range reloadConditions {
		var names, inCluster []string
		for _, e := range Registry() {
			switch name := "`" + e.Name + "`"; {
			case e.Reload&c.class == 0 || e.Alias != "":
			case e.in == clusterBlock && c.class == NewProcess:
				inCluster = append(inCluster, name)
			case !slices.Contains(names, name):
				names = append(names, name)
			}
		}
		list.WriteString("- " + strings.TrimPrefix(c.text+": ", ": ") + strings.Join(names, ", ") + "\n")
		if inCluster != nil {
			list.WriteString("- `<cluster>`, or its " + strings.Join(inCluster, ", ") + "\n")
		}
	}
	return list.String()
}

func TestManualListsTheOptionsThatNeedANewProcess(t *testing.T) {
	const page = "../docs/reference/reloads.md"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	at := regexp.MustCompile(`(?s)## Settings that need a new process\n.*?\n\n(- .*?\n)\n`).FindSubmatchIndex(text)
	if at == nil {
		t.Fatalf("%s has no list of the settings that need a new process", page)
	}
	checkGolden(t, page, slices.Concat(text[:at[2]], []byte(newProcessList()), text[at[3]:]))
}

func TestChangedNamesOnlyOptionsOfTheClass(t *testing.T) {
	load := func(settings string) *Gateway { return &mustParse(t, "a.xml", element("kz:gateway", settings)).Gateway }
	for settings, want := range map[string]string{
		element("kz:drain.timeout", "1 s"):     "",
		element("kz:send.timeout", "0"):        "", // which is the default
		element("kz:send.timeout", "1 s"):      "kz:send.timeout",
		element("kz:probe.metrics", "enabled"): "kz:probe.metrics",
	} {
		if got := Changed(NewProcess, load(""), load(settings)); got != want {
			t.Errorf("%s: got %q, want %q", settings, got, want)
		}
	}
}
