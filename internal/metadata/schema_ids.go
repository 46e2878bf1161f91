package metadata

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// The metadata stores the highest schema id that the schema registry has assigned in each context,
// so that no id is reused if the registry's topic loses records. The ids reach the controller in a
// tagged field of one of two requests:
//   - A broker uses AllocateProducerIds, because every controller accepts that request from a
//     broker. gregor's controller stores the ids in a tagged field of ProducerIdsRecord. Apache
//     Kafka ignores them.
//   - A restore from the remote store uses CreateTopics, and sends the schema ids that the restored
//     records may use. So these ids are reserved before any record is readable, even if the
//     registry's topic is missing or cannot be written.

const (
	schemaIDsTag = 26550
	// maxSchemaIDsBytes limits the size of all stored schema ids, because a snapshot writes them as
	// one record. It is enough for about 20,000 schema registry contexts.
	maxSchemaIDsBytes = 512 << 10
	schemaIDOverhead  = 8
	// maxSavedSchemaID caps the schema ids that the metadata stores. New schemas get ids above the
	// stored id, which never decreases. Without the cap, one mistaken import of an id near MaxInt32
	// would leave a registry context without free ids forever.
	maxSavedSchemaID = math.MaxInt32 - 100_000
	// skippedPrefix is prepended to the name of a registry context to mark schema ids that were
	// reserved by a restore from the remote store. No real context starts with this prefix.
	skippedPrefix = "skipped "
)

// AsSkipped marks id as reserved by a restore from the remote store. This registry never assigned
// such an id, so its absence from the schemas topic does not mean that records were lost.
func (id SchemaID) AsSkipped() SchemaID {
	return SchemaID{Context: skippedPrefix + id.Context, Highest: id.Highest}
}

// Skipped returns the name of the registry context, and reports whether the id was reserved by a
// restore; see AsSkipped.
func (id SchemaID) Skipped() (context string, isSkipped bool) {
	return strings.CutPrefix(id.Context, skippedPrefix)
}

// SchemaIDs returns the highest schema id of each context, sorted by context. The caller must not
// modify the slice.
func (i *Image) SchemaIDs() []SchemaID { return i.schemaIDs }

// SchemaID returns the highest id that was assigned in a schema registry context, or 0.
func (i *Image) SchemaID(context string) int32 {
	if at, found := findSchemaID(i.schemaIDs, context); found {
		return i.schemaIDs[at].Highest
	}
	return 0
}

func findSchemaID(ids []SchemaID, context string) (at int, found bool) {
	return slices.BinarySearchFunc(ids, context, func(id SchemaID, context string) int { return cmp.Compare(id.Context, context) })
}

// raiseSchemaIDs merges two lists of schema ids without modifying them, and keeps the higher id for
// each registry context. It drops new contexts that would exceed maxSchemaIDsBytes, except for the
// default context.
func raiseSchemaIDs(known, given []SchemaID) []SchemaID {
	if len(given) == 0 {
		return known
	}
	raised := slices.Clone(known)
	room := maxSchemaIDsBytes
	for _, id := range known {
		room -= len(id.Context) + schemaIDOverhead
	}
	for _, id := range given {
		if id.Highest > maxSavedSchemaID {
			continue
		}
		at, found := findSchemaID(raised, id.Context)
		size := len(id.Context) + schemaIDOverhead
		if found {
			raised[at].Highest = max(raised[at].Highest, id.Highest)
		} else if size <= room || id.Context == "" {
			raised = slices.Insert(raised, at, id)
			room -= size
		}
	}
	return raised
}

// AddSchemaIDs stores byContext in a tagged field of a request to the controller. The map holds the
// highest schema id of each schema registry context.
func AddSchemaIDs(tags *kmsg.Tags, byContext map[string]int32) {
	text, _ := json.Marshal(byContext) // Encoding this type of map cannot fail.
	tags.Set(schemaIDsTag, text)
}

// SchemaIDsIn decodes the field that AddSchemaIDs adds, sorted by context. It returns nil if the
// field is missing or invalid.
func SchemaIDsIn(tags *kmsg.Tags) (ids []SchemaID) {
	text, _ := tagged.Value(tags, schemaIDsTag)
	var byContext map[string]int32
	if len(text) > maxSchemaIDsBytes || json.Unmarshal(text, &byContext) != nil {
		return nil
	}
	for _, context := range slices.Sorted(maps.Keys(byContext)) {
		ids = append(ids, SchemaID{Context: context, Highest: byContext[context]})
	}
	return ids
}
