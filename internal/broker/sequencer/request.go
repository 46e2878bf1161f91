package sequencer

import (
	"bytes"
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Key is the API key of AppendSchemas.
const Key = 26493

// Step is what a request asks for.
type Step int8

const (
	// AwaitTurn is answered when it is the broker's turn.
	AwaitTurn Step = 0
	// Append is answered when the batch is committed. It ends the broker's turn.
	Append Step = 1
	// Pass ends the broker's turn.
	Pass Step = 2
)

// Request is AppendSchemas.
type Request struct {
	Head
	Batch []byte // of Append
}

// Head is the fixed part of a request, in the order of the wire.
type Head struct {
	Step        Step
	BrokerID    int32
	TopicID     [16]byte
	LeaderEpoch int32
	Offset      int64 // of Append: where the log must end
}

// Response is the answer to AppendSchemas.
type Response struct {
	Outcome
	ErrorMessage string
}

// Outcome is the fixed part of a response, in the order of the wire.
type Outcome struct {
	ErrorCode int16
	// MayBeStored says that the batch may be committed in spite of the error.
	MayBeStored bool
}

// NeedsOffer keeps the request from brokers that do not know it.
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

// AppendTo writes the head. The batch is the rest of the request.
func (r *Request) AppendTo(dst []byte) []byte {
	dst, _ = binary.Append(dst, binary.BigEndian, r.Head) // it fails only for types without a fixed size
	return append(dst, r.Batch...)
}

// ReadFrom keeps no reference to src.
func (r *Request) ReadFrom(src []byte) error {
	n, err := binary.Decode(src, binary.BigEndian, &r.Head)
	r.Batch = bytes.Clone(src[n:])
	return err
}

// AppendTo writes the outcome. The message is the rest of the response.
func (r *Response) AppendTo(dst []byte) []byte {
	dst, _ = binary.Append(dst, binary.BigEndian, r.Outcome)
	return append(dst, r.ErrorMessage...)
}

// ReadFrom keeps no reference to src.
func (r *Response) ReadFrom(src []byte) error {
	n, err := binary.Decode(src, binary.BigEndian, &r.Outcome)
	r.ErrorMessage = string(src[n:])
	return err
}
