// Package broker answers Kafka's requests. Each API has a function in a file NN_name.go, where NN is its key, and a row in handlers.go.
// [gregor/internal/network/server] accepts the connections and calls the functions; they must not block for long.
//
// There are three kinds of listeners, each with its own table of APIs:
//
//	broker.go              Broker: clients and other brokers
//	controller_listener.go ControllerListener: controllers of a quorum
//	control_plane.go       requests of brokers to the active controller; control_zookeeper.go serves them on a Broker if the
//	                       metadata is in ZooKeeper
//
// The data path begins in 00_produce.go, and in 01_fetch.go, which calls package fetch:
//
//	produce_together.go                          one write for small requests that arrive at once
//	produce_state.go, sequence_gaps.go           a Produce request, and the batches after a refused one
//	produce_schemas.go                           topics whose records must name a registered schema
//	remote_searches.go                           the searches of ListOffsets in tiered storage
//	quotas.go                                    what clients may use
//
// Metadata and DescribeTopicPartitions get their partitions from package clientview.
//
// What a client needs for each request is in package authorize; authorize.go applies it, and authorize_datapath.go does for Produce.
// audit.go records logins and changes in the audit log.
//
// Changes of a broker's settings also use listener_check.go, config_references.go and config_cordon.go.
//
// Groups also use groups.go, group_work.go, group_locks.go and group_changelogs.go (what they need from other nodes),
// large_answers.go and share_session.go. problems.go reports what keeps failing for them.
package broker
