package carry

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"gregor/internal/admin/records/dump/dumpfile"
	"gregor/internal/base/words"
	"gregor/internal/registry/client"
)

// restoreTimeout limits the request that puts a compatibility level back, also after an interrupt.
const restoreTimeout = 3 * time.Second

// mapEntryOption marks the entry type of a map in a stored Protobuf text. Records count such types
// in their message indexes, and normalizing removes them.
const mapEntryOption = "option map_entry = true;"

// Target says where schemas are registered.
type Target struct {
	Registry *client.Client
	// From is the topic that was dumped, and To is the topic that is loaded.
	From, To string
	// Added is called for each version that the registry did not have.
	Added func(subject string)
	Warn  func(text string)
}

type registration struct {
	Target
	schemas []dumpfile.Schema
	waiting map[string][]int // the schemas that each subject has yet to get, oldest first
	isNew   map[string]bool  // the subjects that the registry did not have
	placed  map[int]client.Version
}

// Register adds the schemas of a catalog to a registry, unless the registry has them. Each subject
// gets its versions in their order.
func Register(ctx context.Context, catalog dumpfile.Catalog, target Target) (*Rewriter, error) {
	r := registration{target, catalog.Schemas, map[string][]int{}, map[string]bool{}, map[int]client.Version{}}
	for index := range r.schemas {
		subject := r.subjectOf(index)
		r.waiting[subject] = append(r.waiting[subject], index)
	}
	subjects := slices.Sorted(maps.Keys(r.waiting))
	for _, subject := range subjects {
		slices.SortFunc(r.waiting[subject], r.compareAge)
		_, err := r.Registry.Versions(ctx, subject, false)
		r.isNew[subject] = client.IsNotFound(err)
		if err != nil && !r.isNew[subject] {
			return nil, fmt.Errorf("subject %s cannot be read: %w", subject, err)
		}
	}
	for index := range r.schemas {
		if err := r.placeInOrder(ctx, index); err != nil {
			return nil, err
		}
	}
	for suffix, level := range catalog.Levels {
		r.copyLevel(ctx, r.To+suffix, level)
	}
	return newRewriter(catalog, r.placed)
}

// subjectOf returns the new subject of a schema. The subject has no context, because an id means
// something only in the context in which the topic's consumers look it up.
func (r *registration) subjectOf(index int) string {
	s := r.schemas[index]
	if s.Suffix != "" {
		return r.To + s.Suffix
	}
	return withoutContext(s.Subject)
}

// compareAge orders the schemas of one new subject. Schemas from other subjects come first, so that
// the latest version of the original is the latest version of the copy.
func (r *registration) compareAge(a, b int) int {
	number := func(s dumpfile.Schema) int {
		if s.Suffix != "" && withoutContext(s.Subject) != r.From+s.Suffix {
			return 0
		}
		return s.Version.Version
	}
	return cmp.Or(cmp.Compare(number(r.schemas[a]), number(r.schemas[b])), cmp.Compare(r.schemas[a].ID, r.schemas[b].ID))
}

// placeInOrder registers a schema after the older versions of its subject. The recursion ends,
// because each step either shortens a list in r.waiting, or follows a reference to a lower index.
func (r *registration) placeInOrder(ctx context.Context, index int) error {
	subject := r.subjectOf(index)
	for slices.Contains(r.waiting[subject], index) {
		oldest := r.waiting[subject][0]
		r.waiting[subject] = r.waiting[subject][1:]
		if err := r.place(ctx, oldest); err != nil {
			return err
		}
	}
	return r.place(ctx, index)
}

// place registers a schema after its references, which may get other version numbers.
func (r *registration) place(ctx context.Context, index int) error {
	if _, isPlaced := r.placed[index]; isPlaced {
		return nil
	}
	s := r.schemas[index]
	s.References = slices.Clone(s.References)
	for i, imported := range s.Imports {
		if err := r.placeInOrder(ctx, imported); err != nil {
			return err
		}
		s.References[i].Subject = r.subjectOf(imported)
		s.References[i].Version = r.placed[imported].Version
	}
	subject := r.subjectOf(index)
	v, err := r.Registry.Lookup(ctx, subject, s.Schema, false)
	if client.IsNotFound(err) {
		v, err = r.add(ctx, subject, s.Schema)
	}
	if client.Status(err) == http.StatusConflict {
		err = fmt.Errorf("%w. Load under another name, or allow the schema with: %s", err, levelCommand(subject, "NONE"))
	}
	if err != nil {
		return fmt.Errorf("schema %d of the dump cannot be registered under subject %s: %w", s.ID, subject, err)
	}
	if strings.Count(v.Text, mapEntryOption) < strings.Count(s.Text, mapEntryOption) {
		r.Warn(fmt.Sprintf("The registry has normalized schema %d of the dump, which renumbers the Protobuf messages after a map. "+
			"Consumers may read a record of such a nested message as the next message. "+
			"To avoid that, load under a name whose subject is not normalized.", s.ID))
	}
	r.placed[index] = v
	return nil
}

func (r *registration) add(ctx context.Context, subject string, s client.Schema) (client.Version, error) {
	added, err := r.Registry.Register(ctx, subject, s, false)
	if client.Status(err) == http.StatusConflict && r.isNew[subject] {
		added, err = r.addUnchecked(ctx, subject, s)
	}
	if err != nil {
		return added, err
	}
	r.Added(subject)
	// Older registries do not answer a registration with the version number.
	return r.Registry.Lookup(ctx, subject, added.Schema, false)
}

// addUnchecked registers a schema that is not compatible with the versions before it. The subject
// must have only versions of the dump, which the source has accepted under its own rules.
func (r *registration) addUnchecked(ctx context.Context, subject string, s client.Schema) (client.Version, error) {
	level, err := r.Registry.Level(ctx, subject)
	if err != nil {
		return client.Version{}, err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), restoreTimeout)
		defer cancel()
		r.copyLevel(ctx, subject, level)
	}()
	if err := r.Registry.SetLevel(ctx, subject, "NONE"); err != nil {
		return client.Version{}, fmt.Errorf("it is not compatible with the version before it, and the check cannot be turned off: %w", err)
	}
	return r.Registry.Register(ctx, subject, s, false)
}

// copyLevel gives a new subject a compatibility level, unless the subject has that level anyway.
func (r *registration) copyLevel(ctx context.Context, subject, level string) {
	if !r.isNew[subject] || level == "" {
		return
	}
	if current, err := r.Registry.Level(ctx, subject); err == nil && current == level {
		return
	}
	if err := r.Registry.SetLevel(ctx, subject, level); err != nil {
		r.Warn(fmt.Sprintf("The compatibility level of subject %s could not be set: %v. Run: %s",
			subject, err, levelCommand(subject, level)))
	}
}

func levelCommand(subject, level string) string {
	return words.Command("gregor", "schemas", "config", "--url", "URL", "--subject", subject, "--set", level)
}
