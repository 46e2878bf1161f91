// Package records contains no code. Its subpackages work with the records of a topic, for the
// command line and the console:
//
//   - scan reads records without a group, and merges the partitions by time.
//   - write appends records exactly once, also those with old timestamps.
//   - codec turns keys and values into text and JSON, and back.
//   - filter chooses records by an expression.
//   - dump saves a topic to a file, and loads that file again.
package records
