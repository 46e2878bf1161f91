// Package change says what each of Kafka's requests changes, and with which result, as the resources of an audit event. Each row of
// the broker's tables of APIs names a [Kind] of this package, or [None].
//
//	record.go    Kind, and Record: the resources of one request, joined with the results in its response
//	topics.go    topics, partitions, records and transactions
//	settings.go  settings and quotas
//	access.go    ACLs, SCRAM users and delegation tokens
//	groups.go    groups, their members and their offsets
//	cluster.go   features, voters and registrations
package change
