// Package recordjson prints records of the internal topics as JSON, by a description of their fields.
//
//	records.txt  the descriptions, in every version
//	schema.go    reads them
//	json.go      a record as Kafka's JSON converters print it
//	topic.go     which description a record of a topic has
package recordjson
