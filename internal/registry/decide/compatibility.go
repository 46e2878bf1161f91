package decide

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

// Incompatibilities returns the reasons why s is incompatible with a version of the subject. If
// number is 0, the subject's compatibility level determines which versions are compared.
func (d Decider) Incompatibilities(subject string, number int32, s subjects.Schema, normalize bool) ([]string, error) {
	earlier := d.State.NewestFirst(subject, subjects.Live)
	if v := d.State.Version(subject, number, subjects.Live); v != nil {
		earlier = slices.Values([]*subjects.Version{v})
	} else if number > 0 {
		return nil, versionNotFound(number)
	}
	if isBlank(s.Text) {
		return nil, emptySchema()
	}
	config := d.Config(subject)
	o, err := d.canonical(subject, s, strictnessOf(config), normalize || isTrue(config.Normalize))
	if err != nil {
		return nil, err
	}
	return d.incompatibilities(o, earlier, config)
}

// incompatibilities checks the schema o against earlier versions, which must be ordered newest
// first. It stops at the first incompatible version, and returns the reasons.
func (d Decider) incompatibilities(o opened, earlier iter.Seq[*subjects.Version], c subjects.Config) (messages []string, err error) {
	if isTrue(c.ValidateFields) {
		messages, err = checkFields(o, first(earlier))
	}
	if err != nil || !c.Level.Backward() && !c.Level.Forward() {
		return messages, schemaError(err)
	}
	for v := range earlier {
		if c.Group != "" && !inSameGroup(o.Metadata, v.Metadata, c.Group) {
			continue
		}
		found, err := d.compare(o, v, c)
		if err != nil {
			return nil, schemaError(fmt.Errorf("cannot compare it with version %d: %w", v.Number, err))
		}
		if len(found) > 0 {
			return append(append(messages, found...),
				fmt.Sprintf("The old schema is version %d, and the compatibility level is %s.", v.Number, c.Level)), nil
		}
		if !c.Level.Transitive() {
			break
		}
	}
	return messages, nil
}

func inSameGroup(a, b *subjects.Metadata, property string) bool {
	groupOfA, hasA := a.Property(property)
	groupOfB, hasB := b.Property(property)
	return hasA == hasB && groupOfA == groupOfB
}

func (d Decider) compare(o opened, v *subjects.Version, c subjects.Config) ([]string, error) {
	if o.Type != v.Type {
		return []string{fmt.Sprintf("The new schema has the type %s, and the old one %s.", o.Type, v.Type)}, nil
	}
	old, err := d.open(v.Subject, v.Schema, asStored)
	lenient := c.Policy == "LENIENT"
	var backward, forward []string
	if err == nil && c.Level.Backward() {
		backward, err = o.parsed.Incompatibilities(old.parsed, schema.Comparison{Reader: "new", Writer: "old", Lenient: lenient})
	}
	if err == nil && c.Level.Forward() {
		forward, err = old.parsed.Incompatibilities(o.parsed, schema.Comparison{Reader: "old", Writer: "new", Lenient: lenient})
	}
	messages := slices.Concat(backward, forward)
	// The old version refers to schemas that this client is not allowed to read. The messages might
	// quote them, so leave out the details.
	if old.usesHidden {
		return withoutDetails(messages, err)
	}
	return messages, err
}

// withoutDetails replaces the messages and the error of a comparison with generic text that quotes
// no schema. The outcome stays the same.
func withoutDetails(messages []string, err error) ([]string, error) {
	const advice = "to see why, you need the operation Read on all subjects that the old schema refers to"
	switch {
	case err != nil && !isInterruption(err):
		return nil, errors.New(advice)
	case len(messages) > 0:
		return []string{"The schemas are incompatible; " + advice + "."}, err
	}
	return nil, err
}
