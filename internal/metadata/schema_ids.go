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

// The metadata has the highest id that the schema registry has given in each context, so that it outlasts a loss in the registry's
// topic. It travels with a block of producer ids, in tagged fields of AllocateProducerIds and of ProducerIdsRecord. Every controller
// takes that request from a broker; one of Apache Kafka or of an older release only ignores the field.
//
// A restore sends the same field with each topic in CreateTopics, with the ids that the restored records may name. So no record is
// readable before those are skipped, whether or not the registry's topic exists or may be written to.

const (
	schemaIDsTag = 26550
	// maxSchemaIDsBytes keeps the record of a snapshot small. It is room for about 20,000 contexts.
	maxSchemaIDsBytes = 512 << 10
	schemaIDOverhead  = 8
	// maxSavedSchemaID leaves out the last ids. The metadata forgets none, so one mistaken import would use up a context for good.
	maxSavedSchemaID = math.MaxInt32 - 100_000
	// skippedPrefix comes before the context of an id that a restore has skipped. No context begins like that.
	skippedPrefix = "skipped "
)

// AsSkipped returns an id as one up to which a restore has skipped. It is no loss if the registry's topic lacks such an id.
func (id SchemaID) AsSkipped() SchemaID {
	return SchemaID{Context: skippedPrefix + id.Context, Highest: id.Highest}
}

// Skipped returns the context of any id, and whether the id is from AsSkipped.
func (id SchemaID) Skipped() (context string, isSkipped bool) {
	return strings.CutPrefix(id.Context, skippedPrefix)
}

// SchemaIDs returns the highest schema ids, by context. The caller must not change them.
func (i *Image) SchemaIDs() []SchemaID { return i.schemaIDs }

// SchemaID returns the highest schema id of a context, or 0.
func (i *Image) SchemaID(context string) int32 {
	if at, found := findSchemaID(i.schemaIDs, context); found {
		return i.schemaIDs[at].Highest
	}
	return 0
}

func findSchemaID(ids []SchemaID, context string) (at int, found bool) {
	return slices.BinarySearchFunc(ids, context, func(id SchemaID, context string) int { return cmp.Compare(id.Context, context) })
}

// raiseSchemaIDs lowers no id, and leaves out new contexts for which there is no room.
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

// AddSchemaIDs makes a request tell the controller of the highest ids of some contexts.
func AddSchemaIDs(tags *kmsg.Tags, byContext map[string]int32) {
	text, _ := json.Marshal(byContext) // such a map always has a text
	tags.Set(schemaIDsTag, text)
}

// SchemaIDsIn returns what AddSchemaIDs has added, by context.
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
