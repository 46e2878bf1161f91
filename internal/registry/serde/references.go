package serde

import (
	"context"
	"fmt"

	"gregor/internal/registry/client"
	"gregor/internal/registry/formats"
	"gregor/internal/registry/schema"
)

// Parse fetches the references of a schema, and parses the schema. Unqualified references are
// resolved in the context of subject.
func (s *Serde) Parse(ctx context.Context, subject string, given client.Schema) (schema.Parsed, error) {
	source, err := s.resolve(ctx, subject, given)
	if err != nil {
		return nil, err
	}
	if err := s.cache.parsing.Lock(ctx); err != nil {
		return nil, err
	}
	defer s.cache.parsing.Unlock()
	return formats.Parse(given.Type, source)
}

func (s *Serde) resolve(ctx context.Context, subject string, given client.Schema) (schema.Source, error) {
	r := resolver{client: s.client, seen: map[string]bool{}, sizeBytes: len(given.Text)}
	err := r.resolve(ctx, subject, given.References)
	return schema.Source{Text: given.Text, Imports: r.imports, Stored: true, Meter: new(schema.Meter)}, err
}

// resolver fetches the references of a schema recursively. It fetches each name once, and stops
// beyond schema.MaxImports, so it terminates even if a registry returns a cycle or an endless
// chain.
type resolver struct {
	client    *client.Client
	seen      map[string]bool
	imports   []schema.Import
	sizeBytes int
}

func (r *resolver) resolve(ctx context.Context, referrer string, references []client.Reference) error {
	for _, ref := range references {
		if r.seen[ref.Name] {
			continue
		}
		r.seen[ref.Name] = true
		subject := client.InContextOf(referrer, ref.Subject)
		v, err := r.client.Version(ctx, subject, ref.Version, ref.Version != client.Latest)
		if err != nil {
			return fmt.Errorf("reference %s to version %d of %s: %w", ref.Name, ref.Version, subject, err)
		}
		if err := r.count(v.Schema); err != nil {
			return err
		}
		if err := r.resolve(ctx, subject, v.References); err != nil {
			return err
		}
		r.imports = append(r.imports, schema.Import{Name: ref.Name, Text: v.Text})
	}
	return nil
}

func (r *resolver) count(s client.Schema) error {
	r.sizeBytes += len(s.Text)
	for _, ref := range s.References {
		r.sizeBytes += len(ref.Name) + len(ref.Subject)
	}
	if max(len(r.seen), len(s.References)) > schema.MaxImports || r.sizeBytes > schema.MaxTotalBytes {
		return fmt.Errorf("%w: it refers to more than %d schemas or %d MB", schema.ErrTooLarge, schema.MaxImports, schema.MaxTotalBytes>>20)
	}
	return nil
}
