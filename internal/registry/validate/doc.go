// Package validate refuses produced records whose schema is not registered for their topic. It
// checks only the schema id or guid of a record, not whether the data matches the schema. Unknown
// ids are not cached, so wrong ids use no memory.
//
// A record identifies its schema with a prefix of its key or value, or with the header
// __key_schema_id or __value_schema_id. If it has both, both must be valid. If a header is
// repeated, the last value is used. Avro data without a prefix may happen to look like a prefix; it
// is accepted if it is smaller than 4 MiB and can be decoded with the schema in the header.
//
// An id may have been registered on another broker a moment ago. So if the result of
// [Validator.Check] is not final, the caller must call [Validator.CatchUp], and check again. A
// broker catches up at most 100 times a second. If the leader of the schemas topic does not answer
// within 5 s, CatchUp fails immediately until the leader is back.
//
// A broker parses one schema at a time, and caches up to 10,000 schemas in about 128 MiB.
// Validation decompresses a compressed batch a second time.
package validate
