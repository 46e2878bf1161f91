package raft

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// MessageKey is the API key of MessageRequest, a gregor extension that carries Raft messages
// between voters. Kafka's own requests do not fit, because in KRaft the followers pull entries,
// whereas in the Raft library the leader pushes them.
const MessageKey = 26482

const (
	maxMessageText = 1 << 10 // maxMessageText limits the length of a string field, in bytes.
	maxMessages    = 1 << 10 // maxMessages limits the number of messages in one request.
)

// MessageRequest carries Raft messages from one voter to another. The receiver uses its cluster,
// node and directory ids to check that the request has reached the right node.
type MessageRequest struct {
	Version   int16
	ClusterID string
	From, To  int32
	// FromDirectory is the sender's directory id.
	FromDirectory [16]byte
	// FromHost and FromPort are the sender's address. The receiver may not have learned it from the
	// metadata log yet.
	FromHost string
	FromPort uint16
	// ToDirectory is the directory id that the sender expects the receiver to have, or zero if the
	// sender knows none.
	ToDirectory [16]byte
	// Messages contains encoded raftpb.Message values, in order.
	Messages [][]byte
	// Offsets contains the log offsets that correspond to the Raft indexes of each message. Each
	// element has a Report.
	Offsets []Offsets
}

// MessageResponse reports whether a MessageRequest was accepted. Raft's replies to the messages
// travel in separate requests.
type MessageResponse struct {
	Version   int16
	ErrorCode int16
	Text      string // Text describes the error, for the sender's log.
	// VotersOffset is normally -1. If the requester is not in the responder's committed voter set,
	// it is the log offset of that set. The requester thus learns that it is not a voter.
	VotersOffset int64
}

var (
	_ kmsg.Request  = (*MessageRequest)(nil)
	_ kmsg.Response = (*MessageResponse)(nil)
)

func (*MessageRequest) Key() int16                    { return MessageKey }
func (*MessageRequest) MaxVersion() int16             { return 0 }
func (r *MessageRequest) SetVersion(v int16)          { r.Version = v }
func (r *MessageRequest) GetVersion() int16           { return r.Version }
func (*MessageRequest) IsFlexible() bool              { return false }
func (r *MessageRequest) ResponseKind() kmsg.Response { return &MessageResponse{Version: r.Version} }
func (*MessageResponse) Key() int16                   { return MessageKey }
func (*MessageResponse) MaxVersion() int16            { return 0 }
func (r *MessageResponse) SetVersion(v int16)         { r.Version = v }
func (r *MessageResponse) GetVersion() int16          { return r.Version }
func (*MessageResponse) IsFlexible() bool             { return false }
func (r *MessageResponse) RequestKind() kmsg.Request  { return &MessageRequest{Version: r.Version} }

var errMessage = errors.New("not a Raft message request of this version")

// AppendTo appends the encoded request to b, in this order:
//   - the ids and the sender's address, where each string has an INT16 length prefix
//   - the INT32 number of messages, and each message with an INT32 length prefix
//   - End and Commit of each element of Offsets, as INT64
//   - the Report of each element of Offsets
func (r *MessageRequest) AppendTo(b []byte) []byte {
	b = appendText(b, r.ClusterID)
	b = binary.BigEndian.AppendUint32(b, uint32(r.From))
	b = binary.BigEndian.AppendUint32(b, uint32(r.To))
	b = append(b, r.FromDirectory[:]...)
	b = append(b, r.ToDirectory[:]...)
	b = binary.BigEndian.AppendUint16(appendText(b, r.FromHost), r.FromPort)
	b = binary.BigEndian.AppendUint32(b, uint32(len(r.Messages)))
	for _, m := range r.Messages {
		b = binary.BigEndian.AppendUint32(b, uint32(len(m)))
		b = append(b, m...)
	}
	for _, at := range r.Offsets {
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(at.End)), uint64(at.Commit))
	}
	for _, at := range r.Offsets {
		b = at.Report.appendTo(b)
	}
	return b
}

// ReadFrom decodes the request. Messages points into b afterwards. Trailing bytes are ignored, so
// that later releases can add fields.
func (r *MessageRequest) ReadFrom(b []byte) error {
	var ok bool
	if r.ClusterID, b, ok = readText(b); !ok || len(b) < 4+4+16+16 {
		return errMessage
	}
	r.From, r.To = int32(binary.BigEndian.Uint32(b)), int32(binary.BigEndian.Uint32(b[4:]))
	b = b[8+copy(r.FromDirectory[:], b[8:]):]
	b = b[copy(r.ToDirectory[:], b):]
	if r.FromHost, b, ok = readText(b); !ok || len(b) < 2+4 {
		return errMessage
	}
	r.FromPort, b = binary.BigEndian.Uint16(b), b[2:]
	n := binary.BigEndian.Uint32(b)
	b = b[4:]
	if n > maxMessages || uint64(n)*4 > uint64(len(b)) {
		return fmt.Errorf("%w: %d messages in %d bytes", errMessage, n, len(b))
	}
	r.Messages, r.Offsets = nil, nil
	for range n {
		if len(b) < 4 || uint64(binary.BigEndian.Uint32(b)) > uint64(len(b)-4) {
			return errMessage
		}
		size := binary.BigEndian.Uint32(b)
		r.Messages = append(r.Messages, b[4:4+size:4+size])
		b = b[4+size:]
	}
	if len(b) < (16+reportBytes)*int(n) {
		return errMessage
	}
	for ; n > 0; n, b = n-1, b[16:] {
		r.Offsets = append(r.Offsets, Offsets{End: int64(binary.BigEndian.Uint64(b)), Commit: int64(binary.BigEndian.Uint64(b[8:]))})
	}
	for i := range r.Offsets {
		r.Offsets[i].Report = readReport(b[i*reportBytes:])
	}
	return nil
}

// AppendTo appends the encoded response to b.
func (r *MessageResponse) AppendTo(b []byte) []byte {
	b = appendText(binary.BigEndian.AppendUint16(b, uint16(r.ErrorCode)), r.Text)
	return binary.BigEndian.AppendUint64(b, uint64(r.VotersOffset))
}

// ReadFrom decodes the response. Trailing bytes are ignored, so that later releases can add fields.
func (r *MessageResponse) ReadFrom(b []byte) error {
	if len(b) < 2 {
		return errMessage
	}
	r.ErrorCode = int16(binary.BigEndian.Uint16(b))
	var ok bool
	if r.Text, b, ok = readText(b[2:]); !ok || len(b) < 8 {
		return errMessage
	}
	r.VotersOffset = int64(binary.BigEndian.Uint64(b))
	return nil
}

func appendText(b []byte, s string) []byte {
	s = s[:min(len(s), maxMessageText)]
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

func readText(b []byte) (s string, rest []byte, ok bool) {
	if len(b) < 2 {
		return "", nil, false
	}
	n := int(binary.BigEndian.Uint16(b))
	if n > maxMessageText || n > len(b)-2 {
		return "", nil, false
	}
	return string(b[2 : 2+n]), b[2+n:], true
}
