// Package fleets has two families of simulated scenarios with whole clusters.
//
// [Family] is about the balancer. Clients arrive through DNS round robin while members fall ill, or while a healthy fleet goes
// through a deploy, an outage, an error page or the failures of one user. A fleet with an ill member must meet the goals in goals.go. A healthy fleet must
// also behave like its control: the same cluster with kz:ill.members set to observe.
//
//	0 s    the members have started; residents connect and stay to the end, and regulars begin to come and go
//	5 s    the onset: members fall ill, join or restart, or an incident begins, and visitors begin to arrive
//	       the cluster learns of a lasting illness, or takes a repaired member back
//	       the final period, whose visitors are judged one by one
//	       the regulars of an ill member get their time to move away
//
// The timeline has the measures of each world every five seconds, and ends with a table and the figures of each oracle.
//
// [LargeFamily] is about membership: up to 50 members start, drain, crash, starve, split and merge.
package fleets
