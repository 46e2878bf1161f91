// Package sim runs whole clusters of real controllers, brokers and replicas on a simulated network,
// clock and disk, in one goroutine and from one seed.
//
// It runs production code: the Raft engine and the controller, driven step by step; the replica
// manager with its leaders, followers and fetchers; the sessions and long polls of package fetch;
// and the logs. Time, messages, requests and disks are simulated, and the clients are models. A
// power failure discards unsynced data. A disk can have a fuse: a countdown of changes after which
// its node crashes.
//
// All events come from the queue of [World], in time order. The seed determines every choice:
// delays, losses, faults, and the order in which the components of a process take their steps. So a
// failing seed always fails again. The checker in check.go lists the invariants.
//
//	make sim-replicas
package sim
