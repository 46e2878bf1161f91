// Package differ says whether one broker would keep the records of a topic as well as another. It makes the questions and reads the
// answers, also those of Apache Kafka. The caller sends the requests.
//
//	describe.go  the settings of a broker and of a topic
//	compare.go   the harm of a move between two brokers
package differ
