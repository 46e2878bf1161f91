package carry

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"gregor/internal/admin/records/dump/dumpfile"
	"gregor/internal/base/words"
	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
)

const (
	keySuffix   = "-key"
	valueSuffix = "-value"

	// maxCatalogBytes limits the texts of all schemas of a dump.
	maxCatalogBytes = 32 << 20
)

// source copies schemas from a registry to a catalog.
type source struct {
	registry  *client.Client
	topic     string
	catalog   dumpfile.Catalog
	indexes   map[entryKey]int
	sizeBytes int
}

type entryKey struct {
	client.Place
	id     int32
	suffix string
}

// addSubject adds all versions of one of the topic's subjects, and returns their indexes.
func (s *source) addSubject(ctx context.Context, suffix string) (indexes []int, err error) {
	subject := s.topic + suffix
	numbers, err := s.registry.Versions(ctx, subject, false)
	if client.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, number := range numbers {
		index, err := s.addVersion(ctx, subject, number, 0)
		if err != nil {
			return nil, err
		}
		indexes = append(indexes, index)
	}
	level, err := s.registry.Level(ctx, subject)
	if client.Status(err) == http.StatusForbidden {
		return indexes, nil // The records can be read without the level.
	}
	s.catalog.Levels[suffix] = level
	return indexes, err
}

// addNamed adds the schema that a key or a value names, and chooses its new subject.
func (s *source) addNamed(ctx context.Context, name framing.Name, sideSuffix string) (int, error) {
	v, err := s.registry.Named(ctx, name, s.topic+sideSuffix)
	if err != nil {
		return 0, err
	}
	places, err := s.registry.Places(ctx, v.ID, v.Subject)
	if err != nil && client.Status(err) == 0 {
		return 0, err
	}
	// The schema goes under the new topic's subject, unless it is registered by its record's name.
	entry := dumpfile.Schema{Version: v, Suffix: sideSuffix}
	for _, isBest := range []func(client.Place) bool{
		func(p client.Place) bool { return s.suffixOf(p.Subject) == sideSuffix },
		func(p client.Place) bool { return s.suffixOf(p.Subject) != "" && !isOfASide(p.Subject) },
		func(p client.Place) bool { return !strings.Contains(withoutContext(p.Subject), "-") },
	} {
		if i := slices.IndexFunc(places, isBest); i >= 0 {
			entry.Subject = places[i].Subject
			entry.Version.Version = places[i].Version
			entry.Suffix = s.suffixOf(entry.Subject)
			break
		}
	}
	index, err := s.add(ctx, entry, 0)
	if err != nil {
		// The cause is not wrapped, so that a missing reference is not taken for an unknown id.
		return 0, fmt.Errorf("its references cannot be saved: %v", err)
	}
	return index, nil
}

func (s *source) addVersion(ctx context.Context, subject string, number, depth int) (int, error) {
	key := entryKey{Place: client.Place{Subject: subject, Version: number}}
	if index, found := s.indexes[key]; found {
		return index, nil
	}
	v, err := s.registry.Version(ctx, subject, number, number != client.Latest)
	if err != nil {
		return 0, fmt.Errorf("version %d of subject %s: %w", number, subject, err)
	}
	v.Subject = subject // The answer for an alias has another subject.
	index, err := s.add(ctx, dumpfile.Schema{Version: v, Suffix: s.suffixOf(subject)}, depth)
	if err == nil {
		s.indexes[key] = index
	}
	return index, err
}

// add adds a schema after its references. depth is the number of references that have led to it.
func (s *source) add(ctx context.Context, entry dumpfile.Schema, depth int) (int, error) {
	key := entryKey{client.Place{Subject: entry.Subject, Version: entry.Version.Version}, entry.ID, entry.Suffix}
	if index, found := s.indexes[key]; found {
		return index, nil
	}
	s.sizeBytes += len(entry.Text) + len(entry.Metadata) + len(entry.RuleSet)
	if s.sizeBytes > maxCatalogBytes || depth > schema.MaxImports {
		return 0, fmt.Errorf("the schemas have more than %s, or refer to each other in a circle", words.Size(maxCatalogBytes))
	}
	for _, reference := range entry.References {
		index, err := s.addVersion(ctx, client.InContextOf(entry.Subject, reference.Subject), reference.Version, depth+1)
		if err != nil {
			return 0, err
		}
		entry.Imports = append(entry.Imports, index)
	}
	s.indexes[key] = len(s.catalog.Schemas)
	s.catalog.Schemas = append(s.catalog.Schemas, entry)
	return s.indexes[key], nil
}

// suffixOf returns what follows the topic's name in a subject of the topic, and otherwise "". The
// name of a record has no hyphen, so orders-eu-value is not a subject of the topic orders.
func (s *source) suffixOf(subject string) string {
	rest, found := strings.CutPrefix(withoutContext(subject), s.topic+"-")
	if !found || strings.Contains(rest, "-") {
		return ""
	}
	return "-" + rest
}

func isOfASide(subject string) bool {
	return strings.HasSuffix(subject, keySuffix) || strings.HasSuffix(subject, valueSuffix)
}

func withoutContext(subject string) string {
	_, bare := client.SplitContext(subject)
	return bare
}
