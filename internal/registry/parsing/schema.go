package parsing

import (
	"cmp"

	"gregor/internal/registry/schema"
)

// Schema is a lazily parsed schema within a Job. A method parses the schema only if the method's
// result is not in the cache. So each method may return a parse error, schema.ErrTooCostly or
// ErrBusy.
type Schema struct {
	job        *Job
	schemaType schema.Type
	source     schema.Source
	digest     digest
	sizeBytes  int
	// parsed holds the parsed schema, even after the cache has evicted it. Otherwise two large
	// schemas could keep evicting each other while they are compared.
	parsed withCost[schema.Parsed]
}

type textKey struct {
	source digest
	form   string
}

type comparisonKey struct {
	reader, writer digest
	how            schema.Comparison
}

// Use passes the parsed schema to the work function. The call occupies one of the pool's limited
// slots for CPU-heavy tasks. The function must not call methods of the schema's Job.
func (s *Schema) Use(work func(schema.Parsed) error) error {
	return s.job.run(func() error {
		parsed, err := s.parse()
		if err != nil {
			return err
		}
		return work(parsed)
	})
}

func (s *Schema) parse() (schema.Parsed, error) {
	if s.parsed.value == nil && s.job.failed[s.digest] == nil {
		s.parsed, s.job.failed[s.digest] = s.load()
	}
	return s.parsed.value, cmp.Or(s.job.chargeUpTo(s.digest, s.parsed.steps), s.job.failed[s.digest])
}

func (s *Schema) load() (withCost[schema.Parsed], error) {
	pool := s.job.pool
	if cached, ok := pool.parsed.Get(s.digest); ok {
		return cached, nil
	}
	source := s.source
	source.Meter = new(schema.Meter)
	parsed, err := pool.parse(s.schemaType, source)
	result := withCost[schema.Parsed]{parsed, source.Meter.Steps()}
	if err == nil {
		pool.parsed.Add(s.digest, result, source.MemoryBytes())
	}
	return result, err
}

// Text returns the schema text in the form that the registry stores.
func (s *Schema) Text(normalize bool) (string, error) {
	if normalize {
		return s.print("normalized", schema.Parsed.Normalized)
	}
	return s.print("plain", func(p schema.Parsed) (string, error) { return p.Text(), nil })
}

// Formatted returns the schema in a format that the query parameter "format" names. If the schema
// type does not support the format, it returns the source text.
func (s *Schema) Formatted(format string) (string, error) {
	return s.print("format="+format, func(p schema.Parsed) (string, error) {
		text, ok, err := p.Formatted(format)
		if !ok {
			text = s.source.Text
		}
		return text, err
	})
}

func (s *Schema) print(form string, printer func(schema.Parsed) (string, error)) (string, error) {
	key := textKey{s.digest, form}
	if cached, ok := s.job.pool.texts.Get(key); ok {
		return cached.value, s.job.chargeUpTo(s.digest, cached.steps)
	}
	var text string
	err := s.Use(func(p schema.Parsed) (err error) {
		text, err = printer(p)
		return err
	})
	if err == nil {
		s.job.pool.texts.Add(key, withCost[string]{text, s.parsed.steps}, len(text)+len(form))
	}
	return text, err
}

// Incompatibilities returns the reasons why a reader with schema s cannot read all data of the
// writer schema. It ignores how.Budget, and uses the work limit of the schema's Job instead.
func (s *Schema) Incompatibilities(writer *Schema, how schema.Comparison) ([]string, error) {
	how.Budget = s.job.budget
	key := comparisonKey{s.digest, writer.digest, how}
	messages, ok := s.job.compared[key]
	if ok {
		return messages, nil
	}
	err := s.Use(func(reader schema.Parsed) error {
		parsed, err := writer.parse()
		if err == nil {
			messages, err = reader.Incompatibilities(parsed, how)
		}
		return err
	})
	if err == nil {
		s.job.compared[key] = messages
	}
	return messages, err
}
