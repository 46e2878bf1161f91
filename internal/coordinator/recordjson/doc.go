// Package recordjson prints the records of the coordinators' topics as JSON, in the format of
// Kafka's tools. Start at [TypesOf] and [Types.Decode].
//
// Records are decoded by the schemas in records.txt, which describes every version of every record.
// The package does not use the coordinators' own decoders, which keep only the fields that they
// need. The input may be damaged, so every length is checked.
package recordjson
