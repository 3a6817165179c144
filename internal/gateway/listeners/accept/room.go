package accept

// passing is the number of connections whose client has not asked for anything yet: in a crowd they
// must not keep out those that have.
func (ls *Listeners) passing() int {
	n := ls.Engine.Shaking()
	for _, w := range ls.Workers {
		n += w.NewConns()
	}
	for _, w := range ls.streams {
		n += w.Silent()
	}
	return n
}

// Full reports that there is no room for another conversation. The connection that wants one counts.
func (ls *Listeners) Full() bool { return !ls.Offline && ls.Engine.Full(ls.passing()) }

// HasRoom reports whether there is room for more than the clients that have come.
func (ls *Listeners) HasRoom() bool { return ls.Engine.HasRoom(ls.passing()) }

// AtLimit delivers a value whenever HasRoom may be false.
func (ls *Listeners) AtLimit() <-chan struct{} { return ls.Engine.AtLimit() }
