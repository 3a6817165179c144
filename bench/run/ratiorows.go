package run

import "slices"

// groups order the table of BENCHMARKS.md by what a user does, with kzfast's mission in the first five. A name also stands for its family, as in ROW.
var groups = []struct {
	title string
	rows  []string
}{
	{"Lose a member: the failover storm", []string{"failover"}},
	{"Connect and redirect new clients", []string{"new-websocket", "open-close", "redirect", "tls", "storm"}},
	{"Send messages", []string{"browser-message", "browser-event", "busy", "message", "compressed", "echo", "udp", "browser-latency"}},
	{"Broadcast to 10,000 subscribers", []string{"broadcast"}},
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
	IsSelf      bool   `json:",omitempty"` // the peer is ours too: kzfast, or our server on gnet's loop
	Fault       string `json:",omitempty"` // why there is no ratio
}

func (row ratioRow) group() int { return groupOf(row.Name) }

// counts reports whether the row has a ratio to another product.
func (row ratioRow) counts() bool { return !row.IsSelf && row.Fault == "" }

func isOurs(server string) bool { return isKzfast(server) || server == gnetServer }

// cells shows a loss against another product in bold.
func (row ratioRow) cells() []string {
	text := row.Ratio.String()
	switch {
	case row.Fault != "":
		return []string{row.Title, row.Fault, ""}
	case row.Ratio.Outcome == lost && !row.IsSelf:
		text = "**" + text + "**"
	}
	return []string{row.Title, text, row.Peer}
}

// ratioRows lists the rows for users.
func (r *Report) ratioRows() (rows []ratioRow) {
	for _, c := range contests() {
		for _, l := range c.lines {
			if peers := r.rivals(c, l); len(peers) > 0 && c.partOf == "" {
				rows = append(rows, r.ratioRow(c, l, peers))
			}
		}
	}
	return rows
}

// ratioRow leaves no ratio if a server has failed, since that might have been the best, or if one of its parts is missing.
func (r *Report) ratioRow(c contest, l headlineLine, peers []string) ratioRow {
	row := ratioRow{Name: c.name, Title: l.title, IsSelf: isOurs(peers[0])}
	for _, load := range contests() {
		if load.name != c.name && load.partOf != c.name {
			continue
		}
		best, worst := r.bestOf(load, l.figure, peers)
		switch {
		case slices.ContainsFunc(r.samplesOf(load.name), func(s Sample) bool {
			return s.Error != "" && (s.Server == own || s.Server == twin || slices.Contains(peers, s.Server))
		}):
			row.Fault = "failed"
			return row
		case best == "":
			row.Fault = "not measured"
		case worst > row.Ratio.Mean:
			row.Ratio, row.Peer = r.ratioTo(load.name, best, l.figure), c.titleOf(best)
		}
	}
	return row
}

// rivals are the peers that users compare a line with: other products or, where they have no figure, the kzfast that the goal names.
func (r *Report) rivals(c contest, l headlineLine) []string {
	if l.figure.kind == equal || l.figure.kind == share || l.figure.stat == wakeups.stat { // checks, and figures that are 0 for a peer
		return nil
	}
	others := c.products()
	if best, _ := r.bestOf(c, l.figure, others); best == "" && programOf(l.goal.peer) == own {
		return []string{l.goal.peer}
	}
	return others
}
