package rabbitmq

import "encoding/binary"

// What both protocols have in common: big-endian numbers, and strings with their length before
// them.

func u16(b []byte, v int) []byte { return binary.BigEndian.AppendUint16(b, uint16(v)) }
func u32(b []byte, v int) []byte { return binary.BigEndian.AppendUint32(b, uint32(v)) }
func u64(b []byte, v int) []byte { return binary.BigEndian.AppendUint64(b, uint64(v)) }

// short appends an AMQP short string of at most 255 bytes. Likewise, long appends an AMQP long
// string, and text a string of the stream protocol.
func short(b []byte, s string) []byte { return append(append(b, byte(len(s))), s...) }
func text(b []byte, s string) []byte  { return append(u16(b, len(s)), s...) }
func long(b []byte, s string) []byte  { return append(u32(b, len(s)), s...) }

// plain is the SASL PLAIN response for RabbitMQ's default user, who may log in only from localhost.
const plain = "\x00guest\x00guest"
