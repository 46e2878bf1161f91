// Package objstore stores objects under keys. It knows nothing of Kafka.
//
//	store.go  the interface, and its errors
package objstore
