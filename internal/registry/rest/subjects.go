package rest

import (
	"errors"

	"gregor/internal/registry"
	"gregor/internal/registry/decide"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

func listSubjects(c *call) (any, error) {
	d, err := c.current()
	if err != nil {
		return nil, err
	}
	prefix := subjects.AnyContext
	if c.inContext || c.query.Has("subjectPrefix") {
		prefix = subjects.Qualify(c.query.Get("subjectPrefix"), c.scope)
	}
	filter := c.filter()
	if c.flag("deletedOnly") {
		filter = subjects.Deleted
	}
	return page(c, unlimited, filterMap(d.State.Subjects(prefix, filter), func(subject string) (string, bool) {
		onlyPartlyDeleted := filter == subjects.Deleted && d.State.Has(subject, subjects.Live)
		return subject, !onlyPartlyDeleted && c.caller.May(registry.Describe, subject)
	}))
}

func listVersions(c *call) (any, error) {
	d, err := c.current()
	if err != nil {
		return nil, err
	}
	existing, shown := c.filter(), c.filter()
	if c.flag("deletedOnly") {
		existing, shown = subjects.All, subjects.Deleted
	}
	negate := c.flag("deletedAsNegative")
	if negate {
		shown = subjects.All
	}
	if err := d.CheckExists(c.scope, existing); err != nil {
		return nil, err
	}
	return page(c, unlimited, filterMap(d.State.Versions(c.scope, shown), func(v *subjects.Version) (int32, bool) {
		if negate && v.Deleted {
			return -v.Number, true
		}
		return v.Number, true
	}))
}

func (c *call) findVersion() (decide.Decider, *subjects.Version, error) {
	d, err := c.currentOrLastKnown(func(d decide.Decider) bool {
		return c.number != subjects.Latest && d.State.Version(c.scope, c.number, c.filter()) != nil
	})
	if err != nil {
		return d, nil, err
	}
	v, err := d.Version(c.scope, c.number, c.filter())
	return d, v, err
}

func getVersion(c *call) (any, error) {
	d, v, err := c.findVersion()
	if err != nil {
		return nil, err
	}
	return c.present(d, v)
}

func getText(c *call) (any, error) {
	d, v, err := c.findVersion()
	if err != nil {
		return nil, err
	}
	return c.presentText(d, v)
}

func listReferrers(c *call) (any, error) {
	d, err := c.current()
	if err != nil {
		return nil, err
	}
	target, err := d.Version(c.scope, c.number, subjects.All)
	if err != nil {
		return nil, err
	}
	var previous *subjects.Version
	return page(c, maxSchemas, filterMap(d.Readable(d.State.Referrers(target, c.filter())), func(v *subjects.Version) (int32, bool) {
		repeats := previous != nil && previous.ID == v.ID && subjects.ContextOf(previous.Subject) == subjects.ContextOf(v.Subject)
		previous = v
		return v.ID, !repeats
	}))
}

func getByMetadata(c *call) (any, error) {
	d, err := c.current()
	if err != nil {
		return nil, err
	}
	keys, values := c.query["key"], c.query["value"]
	properties := map[string]string{}
	for i := range min(len(keys), len(values)) {
		properties[keys[i]] = values[i]
	}
	v, err := d.LatestWith(c.scope, properties, c.filter())
	if err != nil {
		return nil, err
	}
	return c.present(d, v)
}

func lookUp(c *call) (any, error) {
	r, err := c.decodeSchema()
	if err != nil {
		return nil, err
	}
	find := func(d decide.Decider) (decide.Match, error) {
		return d.Lookup(c.scope, r.Schema, c.flag("normalize"), c.filter())
	}
	d, err := c.currentOrLastKnown(func(d decide.Decider) bool {
		m, err := find(d)
		return err == nil && m.Subject == c.scope && !m.Deleted
	})
	if err != nil {
		return nil, err
	}
	m, err := find(d)
	if err != nil {
		return nil, err
	}
	return c.presentMatch(d, m)
}

func checkCompatibility(c *call) (any, error) {
	type verdict struct {
		IsCompatible bool     `json:"is_compatible"`
		Messages     []string `json:"messages,omitzero"`
	}
	r, err := c.decodeSchema()
	if err != nil {
		return nil, err
	}
	d, err := c.current()
	if err != nil {
		return nil, err
	}
	messages, err := d.Incompatibilities(c.scope, c.number, r.Schema, c.flag("normalize"))
	switch {
	case !c.flag("verbose"):
		return verdict{IsCompatible: len(messages) == 0}, err
	case decide.CodeOf(err) == decide.InvalidSchema && !errors.Is(err, schema.ErrTooCostly):
		return verdict{Messages: []string{err.Error()}}, nil
	}
	return verdict{IsCompatible: len(messages) == 0, Messages: append([]string{}, messages...)}, err
}
