// Package registrytest has a registry in memory, and scenarios for any registry. It is only for tests.
//
//	store.go     the topic in memory, and a handler on it
//	scenario.go  reads and runs the files in testdata
//	match.go     compares an answer with the expected one
//
// testdata/confluent.txt explains the format. It and confluent_edges.txt have recorded answers of Confluent's registry. The answers in the
// other files are not recorded.
package registrytest
