package layout

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
)

const (
	// maxManifestBytes limits the size of a manifest. It leaves room for the largest list of chunk
	// sizes that Aiven's plugin accepts.
	maxManifestBytes = 16 << 20
	// maxIndexBytes limits the size of one index. The largest index is the producer snapshot, and
	// this limit allows ten million producers.
	maxIndexBytes = 512 << 20
)

// Index identifies one of the indexes of a segment. Upload stores the indexes in the order of these
// values.
type Index int

// The indexes of a segment.
const (
	Offsets Index = iota
	Times
	Producers
	Epochs
	Transactions
	indexCount
)

func (i Index) String() string {
	return [...]string{"offset index", "time index", "producer snapshot", "list of leader epochs", "transaction index"}[i]
}

// In returns a pointer to the field that holds this kind of index, such as &all.Offsets for the
// offset index.
func (i Index) In(all *log.SegmentIndexes) *[]byte {
	return [...]*[]byte{&all.Offsets, &all.Times, &all.Producers, &all.Epochs, &all.Transactions}[i]
}

// Manifest describes the objects of a segment.
type Manifest struct {
	// Segment is the segment's metadata as recorded at the upload. It has the state CopyFinished,
	// and no custom metadata.
	//
	// The earliest versions of Aiven's plugin do not record this metadata. For their manifests:
	//   - Described is false.
	//   - Only the size, partition, id and first offset are valid.
	//   - Last is the highest possible offset.
	Segment   tiered.Segment
	Described bool

	Compressed bool
	KeyID      string // id of the key pair; empty if the segment is not encrypted

	chunks     chunkIndex
	indexes    [indexCount]*indexRange // nil for a transaction index that does not exist
	wrappedKey []byte
	aad        []byte
}

// LogBytes returns the stored size of the segment's .log object.
func (m *Manifest) LogBytes() int64 { return m.chunks.storedStart(m.chunks.count()) }

// IndexBytes returns the total size of the indexes, without the trailer that gregor appends to
// their object.
func (m *Manifest) IndexBytes() int64 {
	var end int64
	for _, r := range m.indexes {
		if r != nil {
			end = max(end, r.Position+r.Size)
		}
	}
	return end
}

// These types define the JSON format of a manifest. Do not add fields: Aiven's plugin refuses
// unknown fields.
type (
	manifestJSON struct {
		Version     string          `json:"version"`
		ChunkIndex  chunkIndexJSON  `json:"chunkIndex"`
		Indexes     indexesJSON     `json:"segmentIndexes"`
		Compression *bool           `json:"compression"`
		Encryption  *encryptionJSON `json:"encryption,omitempty"`
		Segment     *segmentJSON    `json:"remoteLogSegmentMetadata,omitempty"`
	}
	indexesJSON struct {
		Offsets      *indexRange `json:"offset"`
		Times        *indexRange `json:"timestamp"`
		Producers    *indexRange `json:"producerSnapshot"`
		Epochs       *indexRange `json:"leaderEpoch"`
		Transactions *indexRange `json:"transaction"`
	}
	indexRange struct {
		Position int64 `json:"position"`
		Size     int64 `json:"size"`
	}
	encryptionJSON struct {
		DataKey string `json:"dataKey"`
		AAD     []byte `json:"aad"`
	}
	segmentJSON struct {
		ID struct {
			Partition struct {
				TopicID string `json:"topicId"`
				Name    struct {
					Topic string `json:"topic"`
					Index int32  `json:"partition"`
				} `json:"topicPartition"`
			} `json:"topicIdPartition"`
			ID string `json:"id"`
		} `json:"remoteLogSegmentId"`
		First        int64           `json:"startOffset"`
		Last         int64           `json:"endOffset"`
		MaxTimestamp int64           `json:"maxTimestampMs"`
		Broker       int32           `json:"brokerId"`
		EventMs      int64           `json:"eventTimestampMs"`
		Epochs       map[int32]int64 `json:"segmentLeaderEpochs"`
	}
)

func (m *Manifest) encode(z *zstdCodec) ([]byte, error) {
	chunks, err := m.chunks.toJSON(z)
	if err != nil {
		return nil, err
	}
	r := m.indexes
	j := manifestJSON{
		Version:     "1",
		ChunkIndex:  chunks,
		Indexes:     indexesJSON{r[Offsets], r[Times], r[Producers], r[Epochs], r[Transactions]},
		Compression: &m.Compressed,
	}
	if m.KeyID != "" {
		j.Encryption = &encryptionJSON{DataKey: m.KeyID + ":" + base64.StdEncoding.EncodeToString(m.wrappedKey), AAD: m.aad}
	}
	if m.Described {
		j.Segment = segmentToJSON(m.Segment)
	}
	return json.Marshal(j)
}

func segmentToJSON(s tiered.Segment) *segmentJSON {
	j := &segmentJSON{First: s.First, Last: s.Last, MaxTimestamp: s.MaxTimestamp, Broker: s.Broker, EventMs: s.EventMs}
	j.ID.ID = s.ID.String()
	j.ID.Partition.TopicID = s.Partition.TopicID.String()
	j.ID.Partition.Name.Topic = s.Partition.Topic
	j.ID.Partition.Name.Index = s.Partition.Index
	j.Epochs = make(map[int32]int64, len(s.Epochs))
	for _, e := range s.Epochs {
		j.Epochs[e.Epoch] = e.Start
	}
	return j
}

func decodeManifest(data []byte, z *zstdCodec) (*Manifest, error) {
	var j manifestJSON
	if err := json.Unmarshal(data, &j); err != nil {
		return nil, err
	}
	if j.Version != "1" {
		return nil, fmt.Errorf("its version is %.20q, and only 1 is known", j.Version)
	}
	if j.Compression == nil {
		return nil, errors.New("it does not say whether the records are compressed")
	}
	m := &Manifest{Compressed: *j.Compression}
	if err := m.setEncryption(j.Encryption); err != nil {
		return nil, err
	}
	if err := m.setIndexes(j.Indexes); err != nil {
		return nil, err
	}
	if err := m.setSegment(j.Segment); err != nil {
		return nil, err
	}
	var err error
	m.chunks, err = j.ChunkIndex.decode(z, m.Compressed, m.KeyID != "")
	if err != nil {
		return nil, err
	}
	m.Segment.Size = m.chunks.fileSize
	m.Segment.State = tiered.CopyFinished
	m.Segment.TxnIndexEmpty = m.indexes[Transactions] == nil || m.indexes[Transactions].Size == 0
	return m, nil
}

func (m *Manifest) setEncryption(j *encryptionJSON) error {
	if j == nil {
		return nil
	}
	id, text, _ := strings.Cut(j.DataKey, ":")
	wrapped, err := base64.StdEncoding.DecodeString(text)
	if err != nil || id == "" || len(wrapped) == 0 {
		return errors.New("its data key is not <key id>:<base64>")
	}
	m.KeyID = id
	m.wrappedKey = wrapped
	m.aad = j.AAD
	return nil
}

// setIndexes validates and stores the index ranges. They may be in any order, but must be
// contiguous, as Aiven's plugin writes them. This check also detects a corrupted position or size.
func (m *Manifest) setIndexes(j indexesJSON) error {
	m.indexes = [indexCount]*indexRange{j.Offsets, j.Times, j.Producers, j.Epochs, j.Transactions}
	for i := range Transactions {
		if m.indexes[i] == nil {
			return fmt.Errorf("it has no %s", i)
		}
	}
	var end int64
	for _, i := range m.indexOrder() {
		r := m.indexes[i]
		if r.Position != end || r.Size < 0 || r.Size > maxIndexBytes {
			return fmt.Errorf("its %s cannot have %d bytes at position %d", i, r.Size, r.Position)
		}
		end += r.Size
	}
	return nil
}

// indexOrder returns the indexes that exist, in the order of their positions.
func (m *Manifest) indexOrder() []Index {
	var order []Index
	for i := range indexCount {
		if m.indexes[i] != nil {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(a, b Index) int {
		x := m.indexes[a]
		y := m.indexes[b]
		return cmp.Or(cmp.Compare(x.Position, y.Position), cmp.Compare(x.Size, y.Size))
	})
	return order
}

func (m *Manifest) setSegment(j *segmentJSON) error {
	if j == nil {
		return nil
	}
	id, idErr := ident.ParseUUID(j.ID.ID)
	topicID, topicErr := ident.ParseUUID(j.ID.Partition.TopicID)
	if idErr != nil || topicErr != nil {
		return errors.New("the id of its segment or topic is not valid")
	}
	if j.First < 0 || j.Last < j.First || j.Last == math.MaxInt64 {
		return fmt.Errorf("its segment cannot have the offsets %d to %d", j.First, j.Last)
	}
	name := j.ID.Partition.Name
	s := tiered.Segment{
		Partition:    tiered.Partition{Topic: name.Topic, TopicID: topicID, Index: name.Index},
		ID:           id,
		First:        j.First,
		Last:         j.Last,
		MaxTimestamp: j.MaxTimestamp,
		Broker:       j.Broker,
		EventMs:      j.EventMs,
	}
	var previous int64
	for _, epoch := range slices.Sorted(maps.Keys(j.Epochs)) {
		start := j.Epochs[epoch]
		if start < previous {
			return fmt.Errorf("its leader epoch %d cannot start at offset %d", epoch, start)
		}
		previous = start
		s.Epochs = append(s.Epochs, logfile.EpochStart{Epoch: epoch, Start: start})
	}
	m.Segment = s
	m.Described = true
	return nil
}

// match checks that the manifest describes the segment s. If s.Size is 0, it compares only the
// fields that appear in the object's key: the partition, the segment id and the first offset.
func (m *Manifest) match(s tiered.Segment) error {
	own := &m.Segment
	if s.Size > 0 && own.Size != s.Size {
		return fmt.Errorf("it describes %d bytes of records, but the segment has %d", own.Size, s.Size)
	}
	if !m.Described {
		own.Partition = s.Partition
		own.ID = s.ID
		own.First = s.First
		own.Last = math.MaxInt64 - 1
		return nil
	}
	if own.Partition != s.Partition || own.ID != s.ID || own.First != s.First {
		return fmt.Errorf("it describes another segment, %.400q", segmentPath(*own))
	}
	if s.Size > 0 && own.Last != s.Last {
		return fmt.Errorf("it describes offsets up to %d, but the segment ends at %d", own.Last, s.Last)
	}
	return nil
}
