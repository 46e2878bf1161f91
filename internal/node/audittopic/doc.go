// Package audittopic writes the audit log of a broker to a topic, and creates the topic when it is missing.
//
//	topic.go  the destination
package audittopic
