// Package settings converts Kafka's settings to the forms that the parts of a broker use, and keeps them current when they are
// changed at run time.
//
//	dynamic.go         settings that change at run time, and the order in which logs get them
//	references.go      those of them whose provider has no value yet
//	cached.go          a conversion that is repeated only after a change
//	topic.go           topics and the log cleaner
//	tiered.go          the parts of tiered storage
//	replication.go     followers, throttles and the replica selector
//	coordinators.go    the coordinators of groups, transactions and share state
//	groups.go          what consumer, share and streams groups know of the cluster
//	group_settings.go  the settings of one such group
//	singlenode.go      the defaults of a single node
//	withouteffect.go   warnings about settings that are stored but have no effect
package settings
