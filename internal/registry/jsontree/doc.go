// Package jsontree parses JSON into a tree that keeps the order of keys, and prints it exactly as
// the Java library Jackson does. The guid of a schema is an MD5 hash of the printed text, so every
// escape and digit must match Confluent's registry.
//
// Parse refuses a depth above schema.MaxDepth, so callers may walk a tree recursively.
package jsontree
