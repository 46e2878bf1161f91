// Package carry takes the schemas of a topic from one registry to another.
//
// A [Collector] sees each record of a dump, and fetches the schemas that the records use.
// [Register] adds these schemas to the registry of the target, and returns a [Rewriter], which puts
// the new ids and guids into the records.
//
// Nothing in a record says that its first five bytes are a schema id: a binary number also begins
// with a zero byte. So a prefix is rewritten only if the Collector has accepted the id for that
// side of the records (keys or values), and the rest of the data decodes with the schema. A header
// that names a schema is always believed. Whatever looks like an id and is left alone is counted,
// and the caller must tell the user.
package carry
