// Package differ says whether one broker would keep the records of a topic as well as another. It makes the parts of DescribeConfigs
// and reads their answers, so it also knows brokers of Apache Kafka. The caller sends the requests.
//
//	describe.go  the settings of a broker and of a topic
//	compare.go   the harm of a move between two brokers
package differ
