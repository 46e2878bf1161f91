// Package input reads files that people write for a tool, and says in which line a mistake is.
//
//	text.go    text in any of the forms that editors and spreadsheets save
//	json.go    the JSON files of kafka-reassign-partitions, kafka-leader-election and kafka-delete-records
//	schema.go  the type of a schema in a file
package input
