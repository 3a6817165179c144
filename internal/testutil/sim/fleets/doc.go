// Package fleets has two families of simulated scenarios with whole clusters.
//
// [Family] is about the balancer. Clients arrive through DNS round robin while members fall ill, and the same clients then
// arrive at a control: gateways that form no cluster, and serve whoever reaches them. The cluster must never be worse than
// that, and must help where the manual says so.
//
//	 0 s   the members have started, and the residents begin to connect; they stay to the end
//	 5 s   the onset: members fall ill, join or restart, and visitors begin to come and go
//	15 s   the cluster has had its time to notice; visitors from here on are compared one by one
//	25 s   the end, or later if traffic is sparse or a member restarts
//
// A passing illness ends at 15 s, and the comparison then covers the 70 s after that.
//
// The timeline has the measures of each world every five seconds, and ends with a table that compares the two.
//
// [LargeFamily] is about membership: up to 50 members without clients start, crash, starve, split and merge.
package fleets
