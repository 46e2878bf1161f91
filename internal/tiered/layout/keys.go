package layout

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
)

// Kind is the key suffix that distinguishes the three objects of a segment.
type Kind string

// A remote segment is stored as three objects, whose keys end in these suffixes.
const (
	LogObject      Kind = ".log"
	IndexesObject  Kind = ".indexes"
	ManifestObject Kind = ".rsm-manifest"
)

// idLength is the length of a UUID in unpadded base64, as Kafka prints it.
const idLength = 22

// Keys contains the object keys of one remote segment.
type Keys struct {
	Log, Indexes, Manifest string
}

// All returns the keys in the order in which their objects are written.
func (k Keys) All() []string { return []string{k.Log, k.Indexes, k.Manifest} }

func keysAt(stem string) Keys {
	return Keys{Log: stem + string(LogObject), Indexes: stem + string(IndexesObject), Manifest: stem + string(ManifestObject)}
}

// Keys returns the object keys of a remote segment. The segment's custom metadata can override the
// configured prefix and the default path.
func (b *Bucket) Keys(s tiered.Segment) Keys {
	prefix := b.o.Prefix
	path := segmentPath(s)
	custom, err := decodeCustom(s.Custom)
	if err != nil {
		return keysAt(prefix + path)
	}
	if custom.prefix != nil {
		prefix = *custom.prefix
	}
	if custom.path != nil {
		path = *custom.path
	}
	return keysAt(prefix + path)
}

func (b *Bucket) configuredKeys(s tiered.Segment) Keys {
	return keysAt(b.o.Prefix + segmentPath(s))
}

// TopicPrefix returns the common key prefix of all segments of a topic.
func (b *Bucket) TopicPrefix(topic string, id metadata.UUID) string {
	return fmt.Sprintf("%s%s-%s/", b.o.Prefix, topic, id)
}

func segmentPath(s tiered.Segment) string {
	p := s.Partition
	return fmt.Sprintf("%s-%s/%d/%020d-%s", p.Topic, p.TopicID, p.Index, s.First, s.ID)
}

// ParseKey extracts a segment's Partition, ID and First from an object key. It reports false unless
// the key is a valid segment key below the bucket's prefix.
func (b *Bucket) ParseKey(key string) (s tiered.Segment, kind Kind, ok bool) {
	path, found := strings.CutPrefix(key, b.o.Prefix)
	dot := strings.LastIndexByte(path, '.')
	if !found || dot < 0 {
		return tiered.Segment{}, "", false
	}
	kind = Kind(path[dot:])
	if kind != LogObject && kind != IndexesObject && kind != ManifestObject {
		return tiered.Segment{}, "", false
	}
	s, ok = parseSegmentPath(path[:dot])
	if !ok {
		return tiered.Segment{}, "", false
	}
	return s, kind, true
}

func parseSegmentPath(path string) (s tiered.Segment, ok bool) {
	parts := strings.Split(path, "/")
	if len(parts) != 3 {
		return s, false
	}
	topic, topicID, topicOK := cutID(parts[0])
	firstText, id, segmentOK := cutID(parts[2])
	index, indexErr := strconv.ParseUint(parts[1], 10, 31)
	first, firstErr := strconv.ParseUint(firstText, 10, 63)
	if !topicOK || !segmentOK || indexErr != nil || firstErr != nil {
		return s, false
	}
	s.Partition = tiered.Partition{Topic: topic, TopicID: topicID, Index: int32(index)}
	s.ID = id
	s.First = int64(first)
	// Numbers and ids can be spelled in several ways. Accept only the canonical spelling, which
	// reads and deletions use.
	return s, segmentPath(s) == path
}

// cutID splits "<name>-<id>". Both parts may contain '-'.
func cutID(text string) (name string, id metadata.UUID, ok bool) {
	dash := len(text) - idLength - 1
	if dash < 1 || text[dash] != '-' {
		return "", id, false
	}
	id, err := ident.ParseUUID(text[dash+1:])
	return text[:dash], id, err == nil
}
