// Package protobuf is the Protobuf format of the registry: it parses, prints and compares schemas, and turns records into JSON and back.
//
// It has its own parser, because a registry accepts schemas that a compiler refuses (unknown options, repeated field numbers, enums
// without 0) and stores options as they were written. It has its own codec, because the library's protodesc and protojson refuse such
// schemas too, and would add a millisecond to the start of every broker. The tests compare with those libraries.
//
// The parser limits the depth of a tree to schema.MaxDepth, so the other files walk trees by recursion.
//
//	protobuf.go          Parse, and the formats of the text
//	tree.go, option.go   a file as it was written
//	scan.go              words, strings and comments
//	parse.go             declarations; parse_field.go: fields and ranges; parse_option.go: options
//	print.go             the stored text; print_option.go: its options
//	link.go              finds the types that names mean
//	builtin.go           the imports that need no reference, from builtin.txt
//	normalize.go         the text for normalize=true; normalize_option.go: its options
//	tags.go              tags in Confluent's options
//	compare.go           compatibility of messages; compare_field.go: of fields
//	descriptor_read.go   from a FileDescriptorProto; descriptor_write.go: to one; aggregate.go: its bytes
//	wire.go, scalar.go   the binary encoding of messages, and of single values
//	layout.go            the fields of a message as records need them
//	indexes.go           which message a record has
//	message_name.go      its name, for subjects that are named after it
//	decode.go            records to JSON; encode.go: the reverse
//	wellknown.go         the types with a JSON of their own; wellknown_text.go: those that are strings
package protobuf
