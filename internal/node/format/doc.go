// Package format prepares a directory for a node, as kafka-storage format does: meta.properties,
// and in the metadata directory the first voters and the first records of a new cluster.
package format
