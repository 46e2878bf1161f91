// Package natural reads and writes decimals and times as people write them. The packages avro and
// protobuf share it, so that a value has the same text in both formats. Nothing is ever rounded: a
// value that cannot be kept exactly is an error.
package natural
