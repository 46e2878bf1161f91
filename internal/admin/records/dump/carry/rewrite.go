package carry

import (
	"cmp"
	"fmt"

	"gregor/internal/admin/records/dump/dumpfile"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
)

// Rewriter replaces the ids and guids of the source's registry with those of the target's.
type Rewriter struct {
	// Records counts the records that were changed, and Keys those whose key was changed.
	Records, Keys int64
	// Unfit counts the keys and values that begin with a replaced id, but do not fit its schema.
	Unfit int64

	checker      *checker
	keys, values map[framing.Name]replacement
}

type replacement struct {
	index    int
	sourceID int32
	name     framing.Name
}

func newRewriter(catalog dumpfile.Catalog, placed map[int]client.Version) (*Rewriter, error) {
	keys, keysErr := replacements(catalog.Keys, catalog.Schemas, placed)
	values, valuesErr := replacements(catalog.Values, catalog.Schemas, placed)
	return &Rewriter{checker: newChecker(&catalog), keys: keys, values: values}, cmp.Or(keysErr, valuesErr)
}

func replacements(used map[string]int, schemas []dumpfile.Schema, placed map[int]client.Version) (map[framing.Name]replacement, error) {
	all := map[framing.Name]replacement{}
	for text, index := range used {
		old, err := framing.ParseName(text)
		if err != nil {
			return nil, err
		}
		name := framing.Name{ID: placed[index].ID}
		if old.IsGUID {
			name, err = framing.ParseName(placed[index].GUID)
		}
		if err != nil || name.IsGUID != old.IsGUID {
			return nil, fmt.Errorf("records name their schema by the guid %v, but this registry has no guids; use a newer registry", old)
		}
		all[old] = replacement{index, schemas[index].ID, name}
	}
	return all, nil
}

// Rewrite changes the bytes of r in place. An id stays an id and a guid a guid, so no size changes.
func (w *Rewriter) Rewrite(r *record.Record) {
	inKeyHeader, inKey := w.rewriteSide(w.keys, framing.KeyHeader, r.Key, r.Headers)
	inValueHeader, inValue := w.rewriteSide(w.values, framing.ValueHeader, r.Value, r.Headers)
	if inKey {
		w.Keys++
	}
	if inKeyHeader || inKey || inValueHeader || inValue {
		w.Records++
	}
}

func (w *Rewriter) rewriteSide(names map[framing.Name]replacement, header string, data []byte,
	headers []record.Header,
) (inHeader, inData bool) {
	prefix, rest, hasPrefix := framing.Cut(data)
	mayHavePrefix := true
	for _, h := range headers {
		old, ok := nameIn(h, header)
		if !ok {
			continue
		}
		to, found := names[old]
		if found && to.name != old {
			framing.Append(h.Value[:0], to.name)
			inHeader = true
		}
		mayHavePrefix = found && prefix.ID == to.sourceID
	}
	to, found := names[prefix]
	if !hasPrefix || !mayHavePrefix || !found || to.name == prefix {
		return inHeader, false
	}
	if !w.checker.fits(to.index, rest) {
		w.Unfit++
		return inHeader, false
	}
	framing.Append(data[:0], to.name)
	return inHeader, true
}
