package logs

// SetTimestamps says whether text lines begin with the time. They never do in the journal, which records it itself.
func (l *Log) SetTimestamps(on bool) { l.timestamps.Store(on && !l.journaled) }
