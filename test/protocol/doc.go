// Package protocol groups the tests that compare gregor's responses with Apache Kafka's, in every
// version of each request. Most compare with recordings in testdata, so `make test` needs no Java.
// `make interop-answers` makes comparisons with a running Kafka.
//
// Add a new request to the package for its area. Each package explains how to record Kafka's
// responses.
package protocol
