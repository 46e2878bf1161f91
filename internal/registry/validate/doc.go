// Package validate refuses produced records whose schema is not registered for their topic. It looks at the id or guid that a record
// names, and not at whether the data fits that schema.
//
// It remembers nothing about an id that the registry lacks, so wrong ids take no memory.
//
// If a record has both a prefix and the header __key_schema_id or __value_schema_id, both must be right. Of several such headers the last
// counts. Avro data without a prefix may begin like one; it passes if it is below 4 MiB and can be read with the schema of its header.
//
// Before a broker refuses an id, it catches up with the leader of the schemas, at most 100 times a second. If the leader does not answer
// within 5 s, nobody waits until it is back. A broker parses one schema at a time, and keeps up to 10,000 in about 128 MiB. Compressed
// batches are decompressed twice.
//
//	validator.go  what a broker calls
//	batch.go      finds the prefixes and headers of each record
//	subject.go    whether one of them names a schema of the right subject
//	parsed.go     the schemas that had to be parsed, and the names of their records
//	catchup.go    asks the registry before an unknown id is refused
package validate
