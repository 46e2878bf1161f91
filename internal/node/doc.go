// Package node assembles one process. It reads the configuration and the meta.properties of the directories, and
// starts the parts in this order: journal (the metadata log), controller, logs, replicas, coordinators, broker. It
// stops them in the opposite order. Only this package knows all concrete parts. It keeps no global state: two nodes
// can run in one process.
//
// The caller must Close each Node that Start returned, also after Failed reported that it cannot continue.
//
//	node.go                     Start, Close and the order of the parts
//	check.go                    the checks of a start, without the start
//	identity.go, join.go        node id and cluster id: from the directories, the configuration or the other nodes
//	quorum.go, discovery.go     which cluster a voter belongs to, and whether it joins an existing quorum
//	greeter.go                  answers the other nodes while the cluster id is not known yet
//	listen.go, listeners.go     opening listeners at the start, and while the broker runs
//	selfcheck.go                does the advertised address lead to this broker?
//	controlplane.go             metadata log, controller, and its server
//	registration.go             registration and heartbeats of the broker
//	zookeeper.go, zkfencing.go  nodes whose metadata is in ZooKeeper
//	zkstandby.go, zkstandby_dirs.go  brokers that wait to replace those of Apache Kafka on ZooKeeper
//	dirs.go, format.go          log directories
//	brokerside.go, transactions.go, links.go  what replicas and coordinators need from other brokers
//	publishers.go, withouteffect.go           what changes when the metadata changes
//	dynamicconfig.go                          settings that change at run time, and the order in which logs get them
//	cachedconfig.go, topicconfig.go           settings in the form that the parts use
//	groupconfig.go, shares.go                 settings of groups, and the parts for share groups
//	web.go, readiness.go, metrics.go, console.go  the HTTP listener
//	hooks.go, embedded.go       for a cluster inside a Go program
//	logging.go                  the log lines of the process
package node
