package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"gregor/internal/metadata/codec"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
)

// Kind is the type of a record. The numbers are Kafka's.
type Kind int8

// The kinds of records. Kafka defines a fourth one, for snapshots, and never writes it to the
// topic.
const (
	AddSegment Kind = iota
	UpdateSegment
	DeletePartition
)

// Deletion is the stage that the deletion of a partition has reached. The values match Kafka's.
type Deletion int8

// The states of a deleted partition.
const (
	DeletionMarked Deletion = iota
	DeletionStarted
	DeletionFinished
)

// Record is the decoded value of a record in __remote_log_metadata.
type Record struct {
	Kind Kind
	// Segment is filled in according to Kind:
	//   - AddSegment: all fields
	//   - UpdateSegment: Partition, ID, State, Custom, Broker and EventMs
	//   - DeletePartition: Partition, Broker and EventMs
	Segment  tiered.Segment
	Deletion Deletion // set only if Kind is DeletePartition
}

// ErrNewerFormat is wrapped by the error for a record of a type or version that this program does
// not know.
var ErrNewerFormat = errors.New("record of an unknown format")

const (
	frameVersion     = 1
	txnIndexEmptyTag = 0
)

// EncodeAdd encodes the record that begins the copy of a segment. The encoded state is always
// CopyStarted.
func EncodeAdd(s tiered.Segment) ([]byte, error) {
	s.State = tiered.CopyStarted
	return Encode(Record{Kind: AddSegment, Segment: s})
}

// EncodeUpdate encodes the record that moves a segment to s.State. The record also replaces the
// custom metadata, so s.Custom must be set.
func EncodeUpdate(s tiered.Segment) ([]byte, error) {
	if s.State == tiered.CopyStarted {
		return nil, fmt.Errorf("segment %s of %s: an update cannot start a copy", s.ID, s.Partition)
	}
	return Encode(Record{Kind: UpdateSegment, Segment: s})
}

// EncodeMarkDeleted encodes the record that marks a partition as belonging to a deleted topic.
func EncodeMarkDeleted(p tiered.Partition, broker int32, eventMs int64) ([]byte, error) {
	return Encode(Record{Kind: DeletePartition, Segment: tiered.Segment{Partition: p, Broker: broker, EventMs: eventMs}})
}

// Encode encodes a record in Kafka's format. It rejects records that Kafka cannot decode, because
// Kafka would stop reading the topic at such a record.
func Encode(r Record) ([]byte, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	s := r.Segment
	e := &codec.Encoder{B: make([]byte, 0, 128+len(s.Partition.Topic)+len(s.Custom))}
	e.Uvarint(frameVersion)
	e.Uvarint(int(r.Kind))
	e.Uvarint(0)
	writePartition(e, s.Partition)
	switch r.Kind {
	case AddSegment:
		e.UUID(s.ID)
		e.Tags()
		writeAddition(e, s)
	case UpdateSegment:
		e.UUID(s.ID)
		e.Tags()
		e.Int32(s.Broker)
		e.Int64(s.EventMs)
		writeCustom(e, s.Custom)
		e.Int8(int8(s.State))
		e.Tags()
	case DeletePartition:
		e.Int32(s.Broker)
		e.Int64(s.EventMs)
		e.Int8(int8(r.Deletion))
		e.Tags()
	}
	return e.B, nil
}

func writePartition(e *codec.Encoder, p tiered.Partition) {
	e.String(p.Topic)
	e.UUID(p.TopicID)
	e.Int32(p.Index)
	e.Tags()
}

func writeAddition(e *codec.Encoder, s tiered.Segment) {
	e.Int64(s.First)
	e.Int64(s.Last)
	e.Int32(s.Broker)
	e.Int64(s.MaxTimestamp)
	e.Int64(s.EventMs)
	codec.Array(e, s.Epochs, writeEpoch)
	e.Int32(int32(s.Size))
	writeCustom(e, s.Custom)
	e.Int8(int8(s.State))
	if s.TxnIndexEmpty {
		e.Tags(codec.Tag(txnIndexEmptyTag, func(e *codec.Encoder) { e.Bool(true) }))
	} else {
		e.Tags()
	}
}

func writeEpoch(e *codec.Encoder, epoch logfile.EpochStart) {
	e.Int32(epoch.Epoch)
	e.Int64(epoch.Start)
	e.Tags()
}

func writeCustom(e *codec.Encoder, custom []byte) {
	if custom == nil {
		e.Uvarint(0)
		return
	}
	e.Bytes(custom)
}

// Decode parses the value of a record in __remote_log_metadata. The result shares no memory with
// the input.
func Decode(value []byte) (Record, error) {
	d := &codec.Decoder{B: value}
	frame := d.Uvarint()
	kind := d.Uvarint()
	version := d.Uvarint()
	if d.Err != nil {
		return Record{}, d.Err
	}
	if frame != frameVersion {
		return Record{}, fmt.Errorf("%w: frame version %d", codec.ErrBadRecord, frame)
	}
	if kind > int(DeletePartition) || version != 0 {
		return Record{}, fmt.Errorf("%w: type %d, version %d", ErrNewerFormat, kind, version)
	}
	r := Record{Kind: Kind(kind)}
	s := &r.Segment
	s.Partition = readPartition(d)
	switch r.Kind {
	case AddSegment:
		s.ID = d.UUID()
		d.Tags(codec.NoTags)
		readAddition(d, s)
	case UpdateSegment:
		s.ID = d.UUID()
		d.Tags(codec.NoTags)
		s.Broker = d.Int32()
		s.EventMs = d.Int64()
		s.Custom = readCustom(d)
		s.State = tiered.State(d.Int8())
		d.Tags(codec.NoTags)
	case DeletePartition:
		s.Broker = d.Int32()
		s.EventMs = d.Int64()
		r.Deletion = Deletion(d.Int8())
		d.Tags(codec.NoTags)
	}
	if err := d.End(); err != nil {
		return Record{}, err
	}
	if err := r.check(); err != nil {
		return Record{}, fmt.Errorf("%w: %w", codec.ErrBadRecord, err)
	}
	return r, nil
}

func readPartition(d *codec.Decoder) tiered.Partition {
	var p tiered.Partition
	p.Topic = d.String()
	p.TopicID = d.UUID()
	p.Index = d.Int32()
	d.Tags(codec.NoTags)
	return p
}

func readAddition(d *codec.Decoder, s *tiered.Segment) {
	s.First = d.Int64()
	s.Last = d.Int64()
	s.Broker = d.Int32()
	s.MaxTimestamp = d.Int64()
	s.EventMs = d.Int64()
	s.Epochs = byEpoch(codec.ReadArray(d, readEpoch))
	s.Size = int64(d.Int32())
	s.Custom = readCustom(d)
	s.State = tiered.State(d.Int8())
	d.Tags(func(tag int, field *codec.Decoder) bool {
		if tag != txnIndexEmptyTag {
			return false
		}
		s.TxnIndexEmpty = field.Bool()
		return true
	})
}

func readEpoch(d *codec.Decoder) logfile.EpochStart {
	var epoch logfile.EpochStart
	epoch.Epoch = d.Int32()
	epoch.Start = d.Int64()
	d.Tags(codec.NoTags)
	return epoch
}

// byEpoch sorts epochs in place, and removes duplicates. The last entry of an epoch wins, as in
// Kafka, which reads the entries into a map.
func byEpoch(epochs []logfile.EpochStart) []logfile.EpochStart {
	slices.Reverse(epochs)
	slices.SortStableFunc(epochs, func(a, b logfile.EpochStart) int { return cmp.Compare(a.Epoch, b.Epoch) })
	return slices.CompactFunc(epochs, func(a, b logfile.EpochStart) bool { return a.Epoch == b.Epoch })
}

// readCustom decodes custom metadata. It returns nil for null, and a non-nil slice for empty
// metadata.
func readCustom(d *codec.Decoder) []byte {
	if len(d.B) > 0 && d.B[0] == 0 {
		d.Int8()
		return nil
	}
	custom := d.Bytes()
	if custom == nil {
		return []byte{}
	}
	return custom
}

// check returns an error if Kafka's decoder would reject r.
func (r Record) check() error {
	s := r.Segment
	if len(s.Partition.Topic) > math.MaxInt16 {
		return fmt.Errorf("the name of the topic has %d bytes", len(s.Partition.Topic))
	}
	problem := ""
	switch {
	case r.Kind < AddSegment || r.Kind > DeletePartition:
		return fmt.Errorf("unknown type of record %d", r.Kind)
	case r.Kind == DeletePartition:
		if r.Deletion < DeletionMarked || r.Deletion > DeletionFinished {
			return fmt.Errorf("partition %q: unknown state of deletion %d", s.Partition, r.Deletion)
		}
		return nil
	case s.State < tiered.CopyStarted || s.State > tiered.DeleteFinished:
		problem = fmt.Sprintf("unknown state %d", s.State)
	case r.Kind == UpdateSegment:
		return nil
	case s.First < 0 || s.Last < s.First:
		problem = fmt.Sprintf("offsets %d to %d are not a valid range", s.First, s.Last)
	case len(s.Epochs) == 0:
		problem = "it has no leader epoch"
	case s.Size != int64(int32(s.Size)):
		problem = fmt.Sprintf("its size of %d bytes does not fit 32 bits", s.Size)
	default:
		return nil
	}
	return fmt.Errorf("segment %s of %q: %s", s.ID, s.Partition, problem)
}
