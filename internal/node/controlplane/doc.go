// Package controlplane gives a node the metadata log, the controller on top of it, and the way to the active controller. The log
// is in a quorum of controllers or in ZooKeeper. Both are behind [Plane], so the order of a node's start and stop is the same for
// them.
//
//	plane.go                 the interface, and what both kinds share
//	quorum.go                the metadata log in a Raft quorum, and the controller's server
//	zookeeper.go             the metadata log in ZooKeeper, where every broker may be the controller
//	watched.go               each engine of the log, with the Member between it and its handler
//	stall.go                 why the metadata of this node stands still
//	barrier.go               a write that shows where the metadata log ends
//	voters.go                whether the quorum can spare a voter
//	zookeeper_dial.go        how a broker connects to ZooKeeper
//	zookeeper_configs.go     users and settings of brokers that are written into ZooKeeper before a start
//	zookeeper_controller.go  what the controller does differently on ZooKeeper
//	zookeeper_fencing.go     a broker that has lost ZooKeeper asks to be fenced
//	zookeeper_unreached.go   an active controller that no broker reaches gives way
package controlplane
