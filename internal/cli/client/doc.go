// Package client connects a tool to a cluster, with the settings and defaults of Kafka's Java clients.
//
// NewConnection declares --bootstrap-server and --command-config. Connection.Dial makes the client of an administrative tool;
// Connection.DialCluster does so for a tool that may talk to the controllers (KIP-919). New makes a client for everything else.
//
//	client.go          the options, and a client's settings
//	access.go          how a producer or consumer learns that its login is refused
//	changes.go         the wait until all brokers know a change
//	close.go           how a client ends in time when no broker answers
//	controllers.go     --bootstrap-controller
//	coordinator.go     the wait for a coordinator
//	dialer.go          connecting, and what is said when no broker answers
//	waits.go           what is said when there is no coordinator or leader; waits_conn.go: how the answers are seen
//	dryrun.go          the requests that a dry run may send
//	security.go        TLS and SASL; login.go: a JAAS file
//	javaoptions.go     Java's options in the environment
//	protection.go      security settings that the tools refuse, or that have no effect
//	consumer.go        a consumer's settings; topicfilter.go: patterns of topics
//	groupprotocol.go   group.protocol and the assignors
//	share.go           a share consumer's settings
//	producer.go        a producer's settings; partitioner.go: partitioner.class
//	sender.go          a producer's time limits, and its count of unacknowledged records
//	registry.go        the client of a schema registry; registry_login.go: its login
//	topics.go          the topics of a cluster, topic ids
package client
