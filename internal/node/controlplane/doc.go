// Package controlplane provides a node with the metadata log, the controller on top of that log,
// and a forwarder for requests to the active controller.
//
// The log is stored in a Raft quorum of controllers, or in ZooKeeper. [Plane] hides the difference,
// so a node starts and stops in the same order with both. In a quorum, the controllers have
// listeners of their own. On ZooKeeper any broker may become the active controller, and serves the
// other brokers on one of its broker listeners.
//
// With both kinds, package membership sees each committed batch before the controller does, so that
// it can detect a log that contradicts the node's directories.
package controlplane
