// Package differ finds differences in broker settings that make it unsafe to move a topic from one
// broker to another, such as a shorter default retention or another remote store. Such a difference
// is called a harm.
//
// The package builds the requests and parses the responses, including Apache Kafka's. The caller
// sends the requests, and passes the results to Compare.
package differ
