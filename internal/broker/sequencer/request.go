package sequencer

import (
	"bytes"
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Key is the API key of AppendSchemas.
const Key = 26493

// Step is the operation of an AppendSchemas request.
type Step int8

const (
	// AwaitTurn waits until it is the sending broker's turn to write, for at most LongestWait.
	AwaitTurn Step = 0
	// Append writes a batch and waits until it is committed. Then the next broker may write.
	Append Step = 1
	// Pass ends the broker's turn without writing.
	Pass Step = 2
)

// Request is an AppendSchemas request.
type Request struct {
	Head
	Batch []byte // the record batch to write; only for Append
}

// Head is the fixed-size part of a request. Its fields are in wire order.
type Head struct {
	Step        Step
	BrokerID    int32
	TopicID     [16]byte
	LeaderEpoch int32
	// Offset is the expected log end offset for Append. For AwaitTurn it is LongestWait in
	// milliseconds, without which a leader of release 0.4.0 waits for less.
	Offset int64
}

// Response is the answer to AppendSchemas.
type Response struct {
	Outcome
	Text string // the error message, or the result of a step that has one
}

// Outcome is the fixed-size part of a response. Its fields are in wire order.
type Outcome struct {
	ErrorCode int16
	// MayBeStored says that the batch may be committed in spite of the error.
	MayBeStored bool
}

// NeedsOffer is a marker method. It means that the request may be sent only to brokers that list
// this API in their ApiVersions response.
func (*Request) NeedsOffer() {}

func (*Request) Key() int16                  { return Key }
func (*Request) MaxVersion() int16           { return 0 }
func (*Request) SetVersion(int16)            {}
func (*Request) GetVersion() int16           { return 0 }
func (*Request) IsFlexible() bool            { return false }
func (*Request) ResponseKind() kmsg.Response { return new(Response) }
func (*Response) Key() int16                 { return Key }
func (*Response) MaxVersion() int16          { return 0 }
func (*Response) SetVersion(int16)           {}
func (*Response) GetVersion() int16          { return 0 }
func (*Response) IsFlexible() bool           { return false }
func (*Response) RequestKind() kmsg.Request  { return new(Request) }

// AppendTo appends the encoded request to dst: r.Head, followed by r.Batch without a length prefix.
func (r *Request) AppendTo(dst []byte) []byte {
	dst, _ = binary.Append(dst, binary.BigEndian, r.Head) // it fails only for types without a fixed size
	return append(dst, r.Batch...)
}

// ReadFrom decodes the request. It keeps no reference to src.
func (r *Request) ReadFrom(src []byte) error {
	n, err := binary.Decode(src, binary.BigEndian, &r.Head)
	r.Batch = bytes.Clone(src[n:])
	return err
}

// AppendTo appends the encoded response to dst: r.Outcome, followed by r.Text without a
// length prefix.
func (r *Response) AppendTo(dst []byte) []byte {
	dst, _ = binary.Append(dst, binary.BigEndian, r.Outcome)
	return append(dst, r.Text...)
}

// ReadFrom decodes the response. It keeps no reference to src.
func (r *Response) ReadFrom(src []byte) error {
	n, err := binary.Decode(src, binary.BigEndian, &r.Outcome)
	r.Text = string(src[n:])
	return err
}
