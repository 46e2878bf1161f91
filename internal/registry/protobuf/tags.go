package protobuf

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/registry/schema"
)

// The options of confluent/meta.proto.
const (
	confluentPrefix = "confluent."
	messageMeta     = "confluent.message_meta"
	fieldMeta       = "confluent.field_meta"
)

// Tags returns the tagged messages and fields. Their paths omit the package.
func (p *parsed) Tags() []schema.Tagged {
	var all []schema.Tagged
	p.file.eachMessage(func(m *message) {
		if tags := tagsOf(m.options.get(messageMeta)); len(tags) > 0 {
			all = append(all, schema.Tagged{Path: m.localName(), Tags: tags})
		}
		for _, f := range m.allFields() {
			if tags := tagsOf(f.options.get(fieldMeta)); len(tags) > 0 {
				all = append(all, schema.Tagged{Path: m.localName() + "." + f.name, IsField: true, Tags: tags})
			}
		}
	})
	return all
}

func tagsOf(meta value) []string {
	var tags []string
	for _, tag := range meta.get("tags").elements() {
		tags = append(tags, tag.text)
	}
	return distinct(tags, itself)
}

func itself(s string) string { return s }

// WithTags returns the text with tags added and removed. A tag that is in both lists is removed.
func (p *parsed) WithTags(add, remove []schema.Tagged) (string, error) {
	text, err := p.edited(func(f *file) error {
		targets := tagTargets{}
		targets.addMessages(nil, f.messages)
		for i, tagged := range slices.Concat(add, remove) {
			target, err := targets.find(tagged)
			if err != nil {
				return err
			}
			if i < len(add) {
				target.added = append(target.added, tagged.Tags...)
			} else {
				target.removed = append(target.removed, tagged.Tags...)
			}
		}
		for _, target := range targets {
			target.apply()
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	// In a stored schema, the field options "default" and "json_name" must follow the other
	// options. Adding an option may have broken that order. Parse and print the schema again to
	// restore it.
	var again parsed
	err = again.read(text, new(schema.Meter))
	return again.text, err
}

// tagTarget is a message or field, together with the pending changes to its tags. A oneof cannot be
// tagged; its tagTarget has no options, and only serves as a path component.
type tagTarget struct {
	options        *options
	metaName       string
	added, removed []string
}

type tagStep struct {
	from    *tagTarget
	name    string
	isField bool
}

// tagTargets finds the message or field that a path such as "Order.id" names, one component at a
// time. The path of a field in a oneof may include or omit the oneof's name.
type tagTargets map[tagStep]*tagTarget

func (t tagTargets) addMessages(outer *tagTarget, messages []*message) {
	for _, m := range messages {
		target := &tagTarget{options: &m.options, metaName: messageMeta}
		t[tagStep{from: outer, name: m.name}] = target
		t.addFields(m.fields, target)
		for _, o := range m.oneofs {
			step := &tagTarget{}
			t[tagStep{from: target, name: o.name}] = step
			t.addFields(o.fields, target, step)
		}
		t.addMessages(target, m.messages)
	}
}

func (t tagTargets) addFields(fields []*field, parents ...*tagTarget) {
	for _, f := range fields {
		target := &tagTarget{options: &f.options, metaName: fieldMeta}
		for _, parent := range parents {
			t[tagStep{from: parent, name: f.name, isField: true}] = target
		}
	}
}

func (t tagTargets) find(tagged schema.Tagged) (*tagTarget, error) {
	var target *tagTarget
	names := strings.Split(strings.TrimPrefix(tagged.Path, "."), ".")
	for i, name := range names {
		target = t[tagStep{from: target, name: name, isField: tagged.IsField && i == len(names)-1}]
		if target == nil {
			break
		}
	}
	switch {
	case target != nil && target.options != nil:
		return target, nil
	case tagged.IsField:
		return nil, fmt.Errorf("the schema has no field %.200s; name it as Message.field, without the package", tagged.Path)
	}
	return nil, fmt.Errorf("the schema has no message %.200s; name it without the package", tagged.Path)
}

// apply writes the pending tag changes to the target's options. Further calls do nothing.
func (t *tagTarget) apply() {
	if len(t.added)+len(t.removed) == 0 {
		return
	}
	meta := t.options.get(t.metaName)
	slices.Sort(t.removed)
	var tags []value
	for _, tag := range distinct(append(tagsOf(meta), t.added...), itself) {
		if _, isRemoved := slices.BinarySearch(t.removed, tag); !isRemoved {
			tags = append(tags, quoted(tag))
		}
	}
	isTags := func(e entry) bool { return e.key == "tags" }
	entries := replace(meta.entries, isTags, entry{"tags", list(tags)}, len(tags) > 0)
	isMeta := func(o option) bool { return o.isNamed(t.metaName) }
	*t.options = replace(*t.options, isMeta, option{name: t.metaName, isCustom: true, value: aggregate(entries...)}, len(entries) > 0)
	t.added = nil
	t.removed = nil
}

// replace replaces all matching items with a single new item, at the position of the first match.
// If nothing matches, it appends the new item. If keep is false, it only removes the matches.
func replace[T any](items []T, matches func(T) bool, with T, keep bool) []T {
	place := slices.IndexFunc(items, matches)
	if place < 0 {
		place = len(items)
	}
	items = slices.DeleteFunc(items, matches)
	if keep {
		return slices.Insert(items, place, with)
	}
	return items
}
