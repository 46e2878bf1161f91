// Package request builds and sends the Kafka requests that gregor issues as a client: the reads and
// writes of its internal topics, and the admin requests of its tools.
//
// Every call sends through a [kmsg.Requestor], which may be a franz-go client, a connection between
// brokers or a [Controller]. The requestor selects the broker and the request version. The caller
// must find the partition's leader, limit the wait (see [WithTimeout]), and decide whether to
// retry. A function named NewX only builds a request, so that the caller can set further fields.
//
// In Kafka's protocol a null list of topics often selects all topics. In this package a nil or
// empty list selects nothing, so that a filter without matches cannot affect the whole cluster. The
// exception is [ListReassignments], which lists all reassignments if its list is nil. No request
// built here creates a topic as a side effect.
//
// An error is transient if another attempt may succeed: the broker did not respond, or was not
// ready. A request that failed with a transient error may still have taken effect. [Produce],
// [Fetch], [ListOffsets] and [EnsureTopic] classify error codes with [Answer]. The admin calls take
// an [ErrorFunc] instead, because the tools that mirror Kafka's must print Kafka's exact texts.
package request
