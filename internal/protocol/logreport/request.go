package logreport

import (
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Key is the API key of ReportLogs.
const Key = 26490

// State says whether a replica has a log.
type State int8

const (
	// Present means that the log is open.
	Present State = 0
	// Lost means that the replica had a log, or may have had one, and that it is gone.
	Lost State = 1
	// Unreadable means that the log may still exist, but cannot be opened now. The controller
	// treats any unknown state as Unreadable.
	Unreadable State = 2
	// Filling means that the log is open, but replaces a lost log and has not yet caught up with a
	// leader.
	Filling State = 3
)

// Log is the report about one replica.
type Log struct {
	TopicID   [16]byte
	Partition int32
	// LeaderEpoch is the partition's leader epoch in the broker's metadata. A reported log does not
	// change before the next leader epoch, so the report is valid until then.
	LeaderEpoch int32
	State       State
	// LastEpoch is the leader epoch of the last record; -1 if there is none, or it is unknown.
	LastEpoch int32
	// HighestEpoch is the highest leader epoch that the log has seen, even if that epoch has no
	// records, or -1. If it is above LeaderEpoch, the metadata is older than the log.
	HighestEpoch int32
	EndOffset    int64
	// HoleEnd is the end offset of the last gap that the operator has caused by removing segments,
	// or 0 if there is no gap.
	HoleEnd int64
	// Epochs are the latest leader epochs that have records, the newest first. Unused entries have
	// the epoch -1.
	Epochs [MaxEpochs]EpochStart
}

// MaxEpochs is how many leader epochs of a log are reported.
const MaxEpochs = 4

// EpochStart is a leader epoch and the offset of its first record in a log.
type EpochStart struct {
	Epoch  int32
	Offset int64
}

// NoEpochs returns a value for Log.Epochs in which all entries are unused.
func NoEpochs() (unused [MaxEpochs]EpochStart) {
	for i := range unused {
		unused[i].Epoch = -1
	}
	return unused
}

// Request is a ReportLogs request, in which a broker tells the controller the state of its logs. A
// request with an empty Logs list is a poll: the response shows whether a new controller has taken
// over, and needs all log states again.
type Request struct {
	Version     int16
	BrokerID    int32
	BrokerEpoch int64
	// NextProducerID is above all producer ids that the broker knows to be in use, or 0 if the
	// broker reports none.
	NextProducerID int64
	Logs           []Log
	Trash          TrashNews
}

// Response is the answer to ReportLogs.
type Response struct {
	Version   int16
	ErrorCode int16
	// Tenure changes each time a node becomes the active controller, which can happen more than
	// once in an epoch. The controller keeps the log states from ReportLogs requests only in
	// memory. So a broker sends all of them again when Tenure changes.
	Tenure int64
}

// tookTrashByte ends every encoded Response. A broker of release 0.4.0 repeats its Request.Trash
// until it gets this byte.
const tookTrashByte = 'T'

var (
	_ kmsg.Request  = (*Request)(nil)
	_ kmsg.Response = (*Response)(nil)
)

func (*Request) Key() int16                    { return Key }
func (*Request) MaxVersion() int16             { return 0 }
func (r *Request) SetVersion(v int16)          { r.Version = v }
func (r *Request) GetVersion() int16           { return r.Version }
func (*Request) IsFlexible() bool              { return false }
func (r *Request) ResponseKind() kmsg.Response { return &Response{Version: r.Version} }
func (*Response) Key() int16                   { return Key }
func (*Response) MaxVersion() int16            { return 0 }
func (r *Response) SetVersion(v int16)         { r.Version = v }
func (r *Response) GetVersion() int16          { return r.Version }
func (*Response) IsFlexible() bool             { return false }
func (r *Response) RequestKind() kmsg.Request  { return &Request{Version: r.Version} }

// The sizes of the encoded parts. All fields have a fixed size, and are encoded in the order of
// their structs. The exception is Log.Epochs: the epochs of all logs follow after the last log.
const (
	headBytes     = 4 + 8 + 8 + 4
	logBytes      = 16 + 4 + 4 + 1 + 4 + 4 + 8 + 8
	epochBytes    = 4 + 8
	responseBytes = 2 + 8
)

var errInvalid = errors.New("invalid ReportLogs message")

// AppendTo encodes the request.
func (r *Request) AppendTo(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(r.BrokerID))
	b = binary.BigEndian.AppendUint64(b, uint64(r.BrokerEpoch))
	b = binary.BigEndian.AppendUint64(b, uint64(r.NextProducerID))
	b = binary.BigEndian.AppendUint32(b, uint32(len(r.Logs)))
	for _, l := range r.Logs {
		b = append(b, l.TopicID[:]...)
		b = binary.BigEndian.AppendUint32(b, uint32(l.Partition))
		b = binary.BigEndian.AppendUint32(b, uint32(l.LeaderEpoch))
		b = append(b, byte(l.State))
		b = binary.BigEndian.AppendUint32(b, uint32(l.LastEpoch))
		b = binary.BigEndian.AppendUint32(b, uint32(l.HighestEpoch))
		b = binary.BigEndian.AppendUint64(b, uint64(l.EndOffset))
		b = binary.BigEndian.AppendUint64(b, uint64(l.HoleEnd))
	}
	for _, l := range r.Logs {
		for _, e := range l.Epochs {
			b = binary.BigEndian.AppendUint32(b, uint32(e.Epoch))
			b = binary.BigEndian.AppendUint64(b, uint64(e.Offset))
		}
	}
	return r.Trash.appendTo(b)
}

// ReadFrom decodes the request. It ignores bytes at the end, which a later version may add.
func (r *Request) ReadFrom(b []byte) error {
	if len(b) < headBytes {
		return errInvalid
	}
	r.BrokerID = int32(binary.BigEndian.Uint32(b))
	r.BrokerEpoch = int64(binary.BigEndian.Uint64(b[4:]))
	r.NextProducerID = int64(binary.BigEndian.Uint64(b[12:]))
	count := int64(binary.BigEndian.Uint32(b[20:]))
	b = b[headBytes:]
	if count > int64(len(b)/logBytes) {
		return errInvalid
	}
	r.Logs = make([]Log, count)
	for i := range r.Logs {
		r.Logs[i] = Log{
			TopicID:      [16]byte(b),
			Partition:    int32(binary.BigEndian.Uint32(b[16:])),
			LeaderEpoch:  int32(binary.BigEndian.Uint32(b[20:])),
			State:        State(b[24]),
			LastEpoch:    int32(binary.BigEndian.Uint32(b[25:])),
			HighestEpoch: int32(binary.BigEndian.Uint32(b[29:])),
			EndOffset:    int64(binary.BigEndian.Uint64(b[33:])),
			HoleEnd:      int64(binary.BigEndian.Uint64(b[41:])),
		}
		b = b[logBytes:]
	}
	return r.readEpochs(b)
}

// readEpochs decodes the parts that follow the logs in a request: Log.Epochs and Request.Trash.
func (r *Request) readEpochs(b []byte) error {
	if len(b) < len(r.Logs)*MaxEpochs*epochBytes {
		return errInvalid
	}
	for i := range r.Logs {
		for j := range MaxEpochs {
			r.Logs[i].Epochs[j] = EpochStart{
				Epoch:  int32(binary.BigEndian.Uint32(b)),
				Offset: int64(binary.BigEndian.Uint64(b[4:])),
			}
			b = b[epochBytes:]
		}
	}
	return r.Trash.readFrom(b)
}

// AppendTo encodes the response.
func (r *Response) AppendTo(b []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(r.ErrorCode))
	b = binary.BigEndian.AppendUint64(b, uint64(r.Tenure))
	return append(b, tookTrashByte)
}

// ReadFrom decodes the response. It ignores bytes at the end, which a later version may add.
func (r *Response) ReadFrom(b []byte) error {
	if len(b) < responseBytes {
		return errInvalid
	}
	r.ErrorCode = int16(binary.BigEndian.Uint16(b))
	r.Tenure = int64(binary.BigEndian.Uint64(b[2:]))
	return nil
}

// NeedsOffer is a marker method. It tells package peer to send this request only to nodes that list
// it in ApiVersions. Apache Kafka does not know the request, and would close the connection.
func (*Request) NeedsOffer() {}
