// Package groups is kafka-consumer-groups, kafka-share-groups, kafka-streams-groups, kafka-groups and kafka-streams-application-reset.
//
// Shared by the first three:
//
//	kind.go           the groups of each tool
//	options.go        the common options, and which of them go together
//	groups.go         connects, and runs the chosen action
//	coordinator.go    a request to a group's coordinator
//	list.go           --list
//	reset.go          --reset-offsets; plan.go and csv.go: what it prints with --export and reads with --from-file
//	delete.go         --delete
//	deleteoffsets.go  --delete-offsets for committed offsets
//	table.go          columns as Kafka pads them
//	errors.go         what is printed when a group refuses
//
// One tool each:
//
//	consumer.go          kafka-consumer-groups
//	describe.go          its --describe: members and state
//	describe_fetch.go    a consumer group of either protocol, from its coordinator
//	lag.go               offsets and lag
//	jsonlist.go          --output json, one batch of groups at a time
//	share.go             kafka-share-groups
//	share_describe.go    its --describe
//	share_offsets.go     start offsets: fetch, reset, delete
//	streams.go           kafka-streams-groups
//	streams_group.go     a streams group, from its coordinator
//	streams_describe.go  its --describe: offsets, members and state
//	streams_topology.go  --describe --topology
//	streams_offsets.go   --reset-offsets and --delete-offsets
//	streams_delete.go    deletion of groups and their internal topics
//	kafkagroups.go       kafka-groups: groups of all types
//
// kafka-streams-application-reset:
//
//	application_reset.go          the order of its steps, and the topics that it deletes
//	application_reset_options.go  its options
//	application_reset_members.go  the check that the application has stopped, and --force
//	application_reset_offsets.go  the new offsets
package groups
