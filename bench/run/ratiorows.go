package run

import "slices"

// groups order the table of BENCHMARKS.md by what a user does. A name also stands for its family, as in ROW.
var groups = []struct {
	title string
	rows  []string
}{
	{"Lose a member: the failover storm", []string{"failover"}},
	{"Redirect and connect new clients", []string{"redirect", "new-websocket", "tls", "storm"}},
	{"Broadcast to 10,000 subscribers", []string{"broadcast"}},
	{"Send messages", []string{"browser-message", "browser-event", "busy", "message", "echo", "browser-latency"}},
	{"Hold many clients", []string{"browser-idle", "idle"}},
	{"Proxy requests", []string{"browser-page", "browser-cookies", "browser-post", "browser-jwt", "forward-auth", "grpc", "browser-routes", "browser-backends",
		"page", "backends", "download", "http-redirect"}},
	{"Serve files", []string{"browser-file", "browser-deep-link", "browser-script", "browser-many-files", "file"}},
	{"Send few messages", []string{"calm"}},
	{"Run a large configuration", []string{"growth"}},
	{"Echo beside a server on gnet's own loop", []string{"gnet"}},
}

// groupOf returns the index of a row's group, or -1.
func groupOf(row string) int {
	for i, g := range groups {
		if inFamily(row, g.rows) {
			return i
		}
	}
	return -1
}

// A ratioRow is a row for users: kzfast's cost divided by that of the best other server, with the worst of its loads and backends.
type ratioRow struct {
	Name, Title string
	Ratio       ratio
	Peer        string
	IsSelf      bool   `json:",omitempty"` // the peer is kzfast too
	Fault       string `json:",omitempty"` // why there is no ratio
}

func (row ratioRow) group() int { return groupOf(row.Name) }

// cells shows a loss against another product in bold.
func (row ratioRow) cells() []string {
	text := row.Ratio.String()
	switch {
	case row.Fault != "":
		return []string{row.Title, row.Fault, ""}
	case row.Ratio.outcome() == lost && !row.IsSelf:
		text = "**" + text + "**"
	}
	return []string{row.Title, text, row.Peer}
}

// ratioRows lists the rows by group. Those that compare kzfast with itself come last.
func (r *Report) ratioRows() []ratioRow {
	var rows, self []ratioRow
	for _, c := range contests() {
		for _, l := range c.lines {
			peers := r.rivals(c, l)
			switch {
			case len(peers) == 0 || c.partOf != "":
			case programOf(peers[0]) == own:
				self = append(self, r.ratioRow(c, l, peers))
			default:
				rows = append(rows, r.ratioRow(c, l, peers))
			}
		}
	}
	slices.SortStableFunc(rows, func(a, b ratioRow) int { return a.group() - b.group() })
	return append(rows, self...)
}

// ratioRow leaves no ratio if a server has failed, since that might have been the best, or if one of its parts is missing.
func (r *Report) ratioRow(c contest, l headlineLine, peers []string) ratioRow {
	row := ratioRow{Name: c.name, Title: l.title, IsSelf: programOf(peers[0]) == own}
	for _, load := range contests() {
		if load.name != c.name && load.partOf != c.name {
			continue
		}
		best, worst := r.bestOf(load, l.figure, peers)
		switch {
		case slices.ContainsFunc(r.samplesOf(load.name), func(s Sample) bool { return s.Error != "" && (s.Server == own || slices.Contains(peers, s.Server)) }):
			row.Fault = "failed"
			return row
		case best == "":
			row.Fault = "not measured"
		case worst > row.Ratio.Median:
			row.Ratio, row.Peer = ratioOf(r.series(load.name, own, l.figure.of).over(r.series(load.name, best, l.figure.of))), c.titleOf(best)
		}
	}
	return row
}

// rivals are the peers that users compare a line with: other products or, where they have no figure, the kzfast that the goal names.
func (r *Report) rivals(c contest, l headlineLine) []string {
	if l.figure.kind == equal || l.figure.kind == share || l.figure.stat == wakeups.stat { // checks, and figures that are 0 for a peer
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(c.peers), func(peer string) bool { return programOf(peer) == own })
	if best, _ := r.bestOf(c, l.figure, others); best == "" && programOf(l.goal.peer) == own {
		return []string{l.goal.peer}
	}
	return others
}
