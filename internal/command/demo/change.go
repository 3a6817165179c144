package demo

import "time"

// A change is an operation that should lose no connection: a reload of the members, or a restart of the backend.
type change struct {
	began   time.Time
	sockets int   // sockets lost before the change began
	echoes  int64 // echoes lost before the change began
}

// A report holds the statistics about reloads and restarts that the demo's web page displays.
type report struct {
	Reloads  int   `json:"reloads"` // total so far
	Restarts int   `json:"restarts"`
	From     int64 `json:"from"` // start of the last change, in Unix ms
	To       int64 `json:"to"`
	Pause    int64 `json:"pause"` // longest pause of any client, in ms
	Failed   bool  `json:"failed"`
}

// reportFile is the report's name in the page's directory.
const reportFile = "changes.json"

func (s *show) begin() change { return change{time.Now(), s.dropped, s.crowd.lost.Load()} }

// changing reports whether a change is in progress.
func (s *show) changing() bool {
	r := s.backEnd.restart
	return s.reloading != nil || r != nil && !r.crashed
}

// changed prints the lost connections, lost echoes and longest pause of a completed reload or restart, and publishes
// the report to the demo page. The caller has already counted the change in the report.
func (s *show) changed(c change, pause time.Duration, failed bool) {
	s.report.From, s.report.To = c.began.UnixMilli(), time.Now().UnixMilli()
	s.report.Pause, s.report.Failed = pause.Milliseconds(), failed
	s.screen.say("  sockets lost %d, echoes lost %d, longest pause %d ms", s.dropped-c.sockets, s.crowd.lost.Load()-c.echoes, s.report.Pause)
	s.tellPage(reportFile, s.report)
}

// echoedSince reports whether the clients have received an average of two more echoes each since their total count was
// echoes.
func (s *show) echoedSince(echoes int64) bool {
	return s.crowd.echoes.Load()-echoes >= int64(2*s.o.Clients)
}
