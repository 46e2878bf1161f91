// Package change extracts from Kafka requests and responses which resources were changed, and with
// which result, for the audit log.
//
// Each row of the broker's API tables names a [Kind] from this package, or [None]. The broker calls
// [Kind.Begin] with the request before authorization, and [Record.End] with the response. Values
// that may be secrets are hidden, and the memory for one request is bounded.
package change
