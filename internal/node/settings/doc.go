// Package settings converts Kafka's settings into the options of a broker's parts, and keeps these
// options current when settings change at run time.
//
// An outdated or half-applied setting must never delete records. So a log gets its topic's
// overrides and the broker's defaults from the same image ([ReplicaPublisher]), and [Dynamic]
// suspends retention and compaction while one of their settings cannot be applied.
//
// A reference is a value such as ${file:PATH:KEY} that a config provider resolves. References that
// cannot be resolved are retried in the background.
package settings
