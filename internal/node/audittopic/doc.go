// Package audittopic writes the audit log of a broker to a topic, and creates the topic when it is
// missing.
//
// A write succeeds when all in-sync replicas have the events. The caller retries after an error, so
// an event may be stored twice. A [Topic] is not safe for concurrent use.
package audittopic
