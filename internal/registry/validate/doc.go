// Package validate refuses produced records whose schema is not registered for their topic. It looks at the id or guid that a record
// names, and not at whether the data fits that schema.
//
// It remembers nothing about an id that the registry lacks, so wrong ids take no memory.
//
//	validator.go  what a broker calls
//	batch.go      finds the prefixes and headers of each record
//	subject.go    whether one of them names a schema of the right subject
//	parsed.go     the schemas that had to be parsed, and the names of their records
//	catchup.go    asks the registry before an unknown id is refused
package validate
