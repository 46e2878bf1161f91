// Package codec turns the keys and values of records into text that people can read and search. It
// decodes registry schemas, the formats of Kafka's standard serializers, and the records of
// internal topics. Unless the user chooses a format, a Decoder guesses it. Data that cannot be
// decoded is returned unchanged, together with the reason.
//
// [Decoder.Line] writes a whole record as JSON, and [ParseLine] and [Typed.Encode] lead back to
// the same bytes.
package codec
