// Package response provides the building blocks of Kafka responses that the broker's handlers,
// package fetch and the authorization rules share: protocol constants, helpers that build one entry
// per requested item, and [KafkaError], which maps the errors of the storage packages to Kafka's
// error codes.
package response
