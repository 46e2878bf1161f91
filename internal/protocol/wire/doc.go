// Package wire implements Kafka's framing around the message bodies of kmsg: frames with a size limit, request and
// response headers, a check of a message before it is decoded, and a Fetch response whose records stay in their
// files.
//
// The peer is not trusted: each length is compared with the bytes that have arrived before memory is allocated for
// it.
//
// The caller must Release each frame, and return buffers to the [Pool] from which they came.
//
// Where things are:
//
//	frame.go, read_ahead.go, pool.go       frames of a connection, and their memory
//	early_conn.go                          a connection whose first bytes were read before its server ran
//	header.go                              headers of requests and responses
//	long_strings.go                        messages with a string that is too long to encode
//	shape.go, requests.txt, responses.txt  the check of a message before it is decoded
//	produce.go, fetch.go                   the two messages that carry records
//	metadata.go                            a Metadata response that is put together from encoded topics
//	metadata_offset.go                     a private tagged field
package wire
