// Package tocontrollers moves a stopped cluster from ZooKeeper to a quorum of controllers, and back: `gregor migrate to-controllers`.
//
// Both kinds of cluster have the same metadata log. So the move hands one log on, with its offsets, epochs, registrations and ISRs, and
// for the partitions it is an ordinary restart. Their files are not touched.
//
// At most one side can write that log. The head in ZooKeeper says whether ZooKeeper may (zk.Move), and the version in the
// meta.properties of a node says on which side it can start. The command keeps no other state: each run plans the steps that are
// left. So it can be killed at any time, and can run on several machines at once. See docs/decisions/0035-from-zookeeper-to-controllers.md.
//
//	plan.go            the options, a plan, and its execution
//	survey.go          what ZooKeeper has, and who runs
//	node.go            the files and directories of one broker
//	owner_*.go         whether this user owns them
//	forward.go         the steps to the controllers
//	voters.go          which brokers become voters
//	settings.go        the properties of a node after the move
//	settings_check.go  whether they will work, and protect as much as the old ones
//	rollback.go        the steps back
//	rollback_logs.go   the metadata logs that go back
package tocontrollers
