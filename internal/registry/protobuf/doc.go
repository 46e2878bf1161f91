// Package protobuf implements the registry's schema type PROTOBUF. It parses, prints and compares
// schemas, and converts records to JSON and back.
//
// It has its own parser, because a registry accepts schemas that a compiler refuses (unknown
// options, duplicate field numbers, enums without 0), and stores options as they were written. It
// has its own codec, because protodesc and protojson refuse such schemas too, and would add a
// millisecond to the start of every broker. The tests compare the results with those libraries.
//
// [Parse] builds a syntax tree (tree.go), and a linker resolves the type names in the tree. The
// stored text is the tree printed exactly as Confluent's registry prints it. The built-in files, in
// builtin.txt, are the standard imports that need no reference.
//
// An id stands for a stored text, so an input that was accepted once must give the same text
// forever, even where protoc reads that input differently. Only the text of an edition, which
// Confluent's registry refuses, is read as protoc reads it (see dialect).
//
// The parser limits the depth of a tree to schema.MaxDepth, so the other code may walk trees
// recursively.
package protobuf
