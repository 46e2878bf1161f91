// Package javahash computes Java's hash codes of strings. Kafka's behaviour depends on them in a
// few places: the coordinator partition of a group, the order in which a tool prints settings, and
// the order in which the topics of a streams group get their partition counts.
package javahash
