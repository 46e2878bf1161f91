package rabbitmq

import "encoding/binary"

// AMQP and RabbitMQ's stream protocol both use big-endian integers and length-prefixed strings.

func u16(b []byte, v int) []byte { return binary.BigEndian.AppendUint16(b, uint16(v)) }
func u32(b []byte, v int) []byte { return binary.BigEndian.AppendUint32(b, uint32(v)) }
func u64(b []byte, v int) []byte { return binary.BigEndian.AppendUint64(b, uint64(v)) }

// short appends an AMQP short string, which has at most 255 bytes. The two functions below append a
// string of RabbitMQ's stream protocol and an AMQP long string.
func short(b []byte, s string) []byte { return append(append(b, byte(len(s))), s...) }
func text(b []byte, s string) []byte  { return append(u16(b, len(s)), s...) }
func long(b []byte, s string) []byte  { return append(u32(b, len(s)), s...) }

// plain is the SASL PLAIN response for RabbitMQ's default user, who may log in only from localhost.
const plain = "\x00guest\x00guest"
