// Package membership decides whether a node may start, and keeps it in its cluster.
//
// A start is one pure decision, [Decide]: from the settings, what the disks hold, what other nodes answer and the current metadata,
// to serve, wait or refuse. Begin with the table in decide.go. A [Member] gathers the facts, and does what the decision says. See
// docs/decisions/0025-the-start-is-one-decision.md.
//
// The decision:
//
//	decide.go            the table of cases
//	decide_facts.go      what it knows
//	decide_plan.go       how a node that serves goes on
//	decide_disks.go      the cases of the directories
//	decide_quorum.go     those of the controllers that a node knows, and of a new cluster
//	decide_voters.go     those of a changed list of voters, and of a voter with an empty log
//	decide_recovered.go  those of a node on which gregor recover has run
//	decide_metadata.go   those of older metadata, an older directory and a clone
//	decide_anew.go       that of a cluster which was begun by mistake, and the advice on how to begin anew
//	decide_zookeeper.go  those of ZooKeeper
//
// Its facts:
//
//	survey.go, identity.go           what the directories hold, and the ids that follow from it
//	hello.go, peers.go               what other nodes answer
//	greeter.go, unauthenticated.go   answers to other nodes until the controller's server runs
//	callers.go                       which callers count, and what they have seen of the metadata
//	greeter_logins.go                the logins of that time, in the log and the audit log
//	greeter_doctor.go                what the greeter tells gregor doctor
//	history.go                       whether the metadata log has the batch that the directories have seen
//
// What a node stores for its next start:
//
//	memory.go, memory_accept.go, keeper.go  gregor-node.json
//	metadatacopy.go, copier.go              gregor-metadata.checkpoint, on ZooKeeper
//	dirwriters.go                           writes that do not wait for a hung directory
//
// The node in its cluster:
//
//	member.go               Member: what this node tells others about itself
//	start.go, zookeeper.go  the steps of a start
//	founding.go             a new cluster that hears of an older one
//	autojoin.go             a controller that adds itself to the voters
//	selfcheck.go            does the advertised address lead to this broker?
//	register.go             what a broker and a controller register
//	registration.go         registration and heartbeats of the broker; hung.go: what they say about its disks
//	heartbeat.go            one heartbeat
//	standing.go             a broker whose metadata stands still
//	current.go              whether the broker is in service and has current metadata
//	barrier.go              how callers share the writes that prove the metadata current
//	problems.go             what the node waits for, and how its heartbeats go
//	problems_relay.go       the problems of other nodes, for gregor doctor
package membership
