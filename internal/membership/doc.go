// Package membership decides whether a node may start, and keeps it in its cluster.
//
// Files:
//
//	member.go                      Member: what this node tells others about itself
//	memory.go, memory_accept.go    gregor-node.json: what a directory remembers of its node
//	metadatacopy.go                gregor-metadata.checkpoint: a broker's copy of the metadata in ZooKeeper
//	identity.go                    node id and cluster id from the directories and the configuration
//	join.go                        the cluster id from the voters
//	zookeeper.go                   the cluster id and the node id from ZooKeeper
//	quorum.go, discovery.go        which cluster a voter belongs to, and whether it joins an existing quorum
//	greeter.go                     answers to other nodes while the cluster id is not known yet
//	unauthenticated.go             logins at the greeter
//	selfcheck.go                   does the advertised address lead to this broker?
//	register.go                    what a broker and a controller register
//	registration.go                registration and heartbeats of the broker
package membership
