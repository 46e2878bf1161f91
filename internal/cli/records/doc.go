// Package records implements gregor consume and gregor produce, the commands for everyday work with
// records. Unlike Kafka's console tools in package console, consume joins no group and ends by
// itself, and both commands find the schemas on their own. admin/records does the reading
// and the writing.
package records
