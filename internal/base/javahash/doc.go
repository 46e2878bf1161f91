// Package javahash computes Java's hash codes of strings, where Kafka's behaviour depends on them: the partition of a group, the order
// in which a tool prints settings, and the order in which the topics of a streams group get their sizes.
//
// Files:
//
//	hash.go  String.hashCode, and the order of a HashMap
package javahash
