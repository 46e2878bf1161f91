package decide

import (
	"cmp"

	"gregor/internal/registry"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

// Retagging is a request to copy a version to a new version with different tags, metadata or rules.
type Retagging struct {
	Subject             string
	Version, NewVersion int32 // a NewVersion of 0 means the next free number
	Add, Remove         []schema.Tagged
	Metadata            *subjects.Metadata
	RuleSet             *subjects.RuleSet
	RulesToMerge        *subjects.RuleSet
	RulesToRemove       []string
}

// Retag returns the new version that r describes, and the records that create it.
func (d Decider) Retag(r Retagging) (m Match, none subjects.Decision, err error) {
	if err := cmp.Or(d.Authorize(registry.Read, r.Subject), checkSubject(r.Subject)); err != nil {
		return m, none, err
	}
	old, err := d.Version(r.Subject, r.Version, subjects.Live)
	if err != nil {
		return m, none, err
	}
	s := old.Schema
	s.Metadata = withVersion(cmp.Or(r.Metadata, old.Metadata), r.NewVersion)
	s.RuleSet, err = d.rulesAfter(r)
	if err == nil {
		s.Text, err = d.withTags(old.Subject, s, r.Add, r.Remove)
	}
	if err != nil {
		return m, none, err
	}
	return d.add(Registration{Subject: r.Subject, Schema: s, Version: r.NewVersion})
}

func (d Decider) rulesAfter(r Retagging) (*subjects.RuleSet, error) {
	if r.RulesToMerge == nil && r.RulesToRemove == nil {
		return r.RuleSet, checkRules(r.RuleSet)
	}
	if r.RuleSet != nil {
		return nil, Errorf(InvalidRules, "Send either ruleSet, or rulesToMerge and rulesToRemove.")
	}
	var rules *subjects.RuleSet
	if latest := d.State.Highest(r.Subject, subjects.Live); latest != nil {
		rules = latest.RuleSet
	}
	return rules.Merge(r.RulesToMerge).Without(r.RulesToRemove), checkRules(r.RulesToMerge)
}

// Tags returns the tags that are embedded in the schema text of v.
func (d Decider) Tags(v *subjects.Version) (tags []schema.Tagged, err error) {
	how := asStored
	if v.Type == schema.Avro {
		// Avro tags include the tags of referenced schemas, so the client must be allowed to read
		// these schemas.
		how = asImported
	}
	o, err := d.open(v.Subject, v.Schema, how)
	if err != nil {
		return nil, err
	}
	err = o.parsed.Use(func(p schema.Parsed) error {
		tags = p.Tags()
		return nil
	})
	return tags, schemaError(err)
}

func (d Decider) withTagsOf(v *subjects.Version, s subjects.Schema) (string, error) {
	tags, err := d.Tags(v)
	if err != nil || len(tags) == 0 {
		return s.Text, err
	}
	return d.withTags(v.Subject, s, tags, nil)
}

func (d Decider) withTags(subject string, s subjects.Schema, add, remove []schema.Tagged) (text string, err error) {
	o, err := d.open(subject, s, asImported)
	if err != nil {
		return "", err
	}
	err = o.parsed.Use(func(p schema.Parsed) (err error) {
		text, err = p.WithTags(add, remove)
		return err
	})
	return text, schemaError(err)
}
