// Package lag defines the lag of a group, for the metrics, the doctor and the console: the records
// that the group would get if it read on, and how long the first of them has waited. Markers,
// aborted records, open transactions, compacted gaps and deleted records are no lag. Neither are
// the records of a topic that a running group no longer reads.
//
// The lag is found in two steps:
//  1. The group's coordinator says where the group stands: [Committed] and [Shared].
//  2. The partitions' leaders say what lies after these positions: [Meter].
//
// Both steps use Kafka's requests with tagged fields, and need only the permission Describe. A
// leader answers with its [Inspector]. If a leader ignores the tagged fields, the Meter runs an
// Inspector of its own, which reads that leader's logs as a consumer.
//
// Nothing is stored, and what cannot be found in time is [Unknown]. Decision 46 has the reasons.
package lag
