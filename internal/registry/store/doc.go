// Package store keeps the state of the registry on one broker. It reads the topic _schemas from its leader into the state machine of
// package subjects, and has package sequencer append decisions there. Decision 34 has the reasons.
//
// It reads in rounds: it asks the leader where the committed records end, and reads up to there. All callers that wait share the next
// round. A Store does nothing until it is first asked. The caller must Close it.
//
//	store.go    what the other parts ask, and how new the answer is
//	rounds.go   the goroutine that runs the rounds
//	reader.go   from the leader's batches to a state
//	write.go    from a decision to a committed batch
//	topic.go    the topic's creation and settings, and other registries on it
//	broker.go   what the store asks of a broker; local.go: of its own; remote.go: of another
//	highest_ids.go   saves the highest ids in the metadata, and reserves those that the topic has lost
//	other_groups.go  finds a registry whose group is not the configured one
package store
