// Package codec turns the keys and values of records into text that people can read and search.
//
//	decoder.go   the choice of a decoder, and the guess; schemas of a registry
//	numbers.go   Kafka's serializers for numbers, in both directions; UUIDs
//	internal.go  the records of Kafka's own topics
package codec
