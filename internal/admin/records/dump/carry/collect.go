package carry

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"gregor/internal/admin/records/dump/dumpfile"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
)

const (
	// Binary data can seem to name millions of schemas. These are the numbers of unknown names
	// after which the registry is no longer asked, for names that are likely to be real and for the
	// rest.
	maxLikelyMisses   = 1000
	maxUnlikelyMisses = 100
	// maxLikelyID is far above the ids that registries give out.
	maxLikelyID = 1 << 24
)

// Collector finds the schemas that the records of a topic use.
type Collector struct {
	source       source
	checker      *checker
	keys, values side
}

// side is what is known about the keys, or about the values.
type side struct {
	suffix, header string
	versions       []int                       // the schemas of the topic's subject
	failure        error                       // why that subject could not be read
	candidates     map[framing.Name]*candidate // nil for a name that the registry does not have
	likelyMisses   int
	unlikelyMisses int
	hasNumbers     bool // some data has the size of a number, and no schema
}

// candidate is a schema that records seem to name.
type candidate struct {
	index     int
	isOwn     bool // the topic's subject for this side has the schema
	isCertain bool // the evidence cannot come from a binary number
	hasFitted bool
	records   int64
}

// NewCollector reads the subjects of a topic. If registry is nil, the Collector only counts the
// records that seem to name a schema.
func NewCollector(ctx context.Context, registry *client.Client, topic string) *Collector {
	c := &Collector{
		source: source{registry: registry, topic: topic, indexes: map[entryKey]int{}},
		keys:   side{suffix: keySuffix, header: framing.KeyHeader, candidates: map[framing.Name]*candidate{}},
		values: side{suffix: valueSuffix, header: framing.ValueHeader, candidates: map[framing.Name]*candidate{}},
	}
	c.source.catalog.Levels = map[string]string{}
	c.checker = newChecker(&c.source.catalog)
	if registry != nil {
		c.readSubject(ctx, &c.keys)
		c.readSubject(ctx, &c.values)
	}
	return c
}

func (c *Collector) readSubject(ctx context.Context, s *side) {
	s.versions, s.failure = c.source.addSubject(ctx, s.suffix)
	for _, index := range s.versions {
		v := c.source.catalog.Schemas[index]
		s.candidates[framing.Name{ID: v.ID}] = &candidate{index: index, isOwn: true}
		if guid, err := framing.ParseName(v.GUID); err == nil {
			s.candidates[guid] = &candidate{index: index, isOwn: true}
		}
	}
}

// Failure returns why a subject of the topic could not be read, or nil.
func (c *Collector) Failure() error { return cmp.Or(c.values.failure, c.keys.failure) }

// See notes the schemas of a record. It fails if the registry does not say what the record names.
func (c *Collector) See(ctx context.Context, r *record.Record) error {
	if err := c.seeSide(ctx, &c.keys, r.Key, r.Headers); err != nil {
		return err
	}
	return c.seeSide(ctx, &c.values, r.Value, r.Headers)
}

func (c *Collector) seeSide(ctx context.Context, s *side, data []byte, headers []record.Header) error {
	prefix, _, _ := framing.Cut(data)
	mayHavePrefix := true
	for _, h := range headers {
		name, ok := nameIn(h, s.header)
		if !ok {
			continue
		}
		found, err := c.find(ctx, s, name, true)
		if err != nil {
			return err
		}
		if found == nil {
			c.source.catalog.Unresolved++
		} else {
			found.isCertain = true
		}
		// Beside a header, the first bytes are data, unless they name the same schema.
		mayHavePrefix = found != nil && prefix.ID == c.source.catalog.Schemas[found.index].ID
	}
	if !mayHavePrefix {
		return nil
	}
	return c.seePrefix(ctx, s, data)
}

func (c *Collector) seePrefix(ctx context.Context, s *side, data []byte) error {
	mayBeNumber := isSizeOfNumber(len(data))
	name, rest, ok := framing.Cut(data)
	if !ok {
		return nil
	}
	isLikelyID := 0 < name.ID && name.ID < maxLikelyID
	found, err := c.find(ctx, s, name, isLikelyID && !mayBeNumber)
	if err != nil {
		return err
	}
	if found != nil {
		found.records++
	} else if isLikelyID {
		c.source.catalog.Unresolved++
	}
	switch {
	case found != nil && found.isCertain:
	case found != nil && c.checker.fits(found.index, rest):
		found.hasFitted = true
		found.isCertain = found.isOwn || !mayBeNumber
	case mayBeNumber:
		s.hasNumbers = true
	}
	return nil
}

// find returns the schema of a name, or nil.
func (c *Collector) find(ctx context.Context, s *side, name framing.Name, isLikely bool) (*candidate, error) {
	found, isKnown := s.candidates[name]
	misses, limit := &s.unlikelyMisses, maxUnlikelyMisses
	if isLikely {
		misses, limit = &s.likelyMisses, maxLikelyMisses
	}
	if isKnown || c.source.registry == nil || *misses >= limit || !name.IsGUID && name.ID <= 0 {
		return found, nil
	}
	index, err := c.source.addNamed(ctx, name, s.suffix)
	switch {
	case err == nil:
		found = &candidate{index: index, isOwn: withoutContext(c.source.catalog.Schemas[index].Subject) == c.source.topic+s.suffix}
	case client.IsNotFound(err), !isLikely && client.Status(err) == http.StatusForbidden:
		*misses++
	default:
		return nil, fmt.Errorf("a record names schema %v, which cannot be read: %w. --no-schemas saves only the records", name, err)
	}
	s.candidates[name] = found
	return found, nil
}

// Catalog returns the schemas of the topic's subjects and of the records, with their references.
func (c *Collector) Catalog() dumpfile.Catalog {
	all := c.source.catalog
	kept := dumpfile.Catalog{Levels: all.Levels, Unresolved: all.Unresolved}
	newIndexes := map[int]int{}
	var keep func(index int) int
	keep = func(index int) int {
		if _, isKept := newIndexes[index]; !isKept {
			s := all.Schemas[index]
			s.Imports = nil
			for _, imported := range all.Schemas[index].Imports {
				s.Imports = append(s.Imports, keep(imported))
			}
			newIndexes[index] = len(kept.Schemas)
			kept.Schemas = append(kept.Schemas, s)
		}
		return newIndexes[index]
	}
	keepSide := func(s, other *side) map[string]int {
		for _, index := range s.versions {
			keep(index)
		}
		used := map[string]int{}
		for name, found := range s.candidates {
			if s.uses(name, other) {
				used[name.String()] = keep(found.index)
			} else if found != nil {
				kept.Unresolved += found.records
			}
		}
		return used
	}
	kept.Keys = keepSide(&c.keys, &c.values)
	kept.Values = keepSide(&c.values, &c.keys)
	return kept
}

// Doubt returns an error if only a guess could say whether some data is numbers or has a schema. A
// load would then either change numbers, or leave ids that name another schema.
func (c *Collector) Doubt() error {
	for _, sides := range [][2]*side{{&c.keys, &c.values}, {&c.values, &c.keys}} {
		s, other := sides[0], sides[1]
		for name, found := range s.candidates {
			if s.uses(name, other) && !found.isCertain {
				return fmt.Errorf("some %ss may be binary numbers, or data of schema %v, which belongs to another subject. "+
					"If they are numbers, give --no-schemas. Otherwise register that schema under subject %s",
					s.suffix[1:], name, c.source.topic+s.suffix)
			}
		}
	}
	return nil
}

// uses decides whether the data that begins with a name really has that schema. A few bytes can fit
// a schema by chance. So data of a number's size is taken for a number if this side has other
// numbers, or if the schema belongs to the other side.
func (s *side) uses(name framing.Name, other *side) bool {
	found := s.candidates[name]
	if found == nil {
		return false
	}
	isOfOtherSide := other.candidates[name] != nil && other.candidates[name].isOwn
	return found.isCertain || found.hasFitted && !s.hasNumbers && !isOfOtherSide
}
