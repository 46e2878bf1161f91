package decide

import (
	"cmp"
	"strconv"

	"gregor/internal/registry"
	"gregor/internal/registry/subjects"
)

// versionProperty has the number of the version. It makes a schema differ from all earlier ones.
const versionProperty = "confluent:version"

// complete fills in what a registration leaves out. number is that of the new version.
func (d Decider) complete(r Registration, number int32) (s subjects.Schema, err error) {
	latest := d.State.Highest(r.Subject, subjects.Live)
	s = inherit(r.Schema, latest, d.Config(r.Subject))
	if _, ok := s.Metadata.Property(versionProperty); ok || r.Version != 0 {
		s.Metadata = withVersion(s.Metadata, number)
	}
	if latest == nil {
		return s, nil
	}
	if isBlank(s.Text) {
		// The answer will have the text.
		if err := d.Authorize(registry.Read, r.Subject); err != nil {
			return s, err
		}
		s.Type = latest.Type
		s.Text = latest.Text
		s.References = latest.References
	}
	if r.PropagateTags {
		s.Text, err = d.withTagsOf(latest, s)
	}
	return s, err
}

// inherit takes missing metadata and rules from latest, which may be nil, and puts them between the defaults and the overrides.
func inherit(s subjects.Schema, latest *subjects.Version, c subjects.Config) subjects.Schema {
	if latest != nil {
		s.Metadata = cmp.Or(s.Metadata, latest.Metadata)
		s.RuleSet = cmp.Or(s.RuleSet, latest.RuleSet)
	}
	s.Metadata = c.DefaultMetadata.Merge(s.Metadata).Merge(c.OverrideMetadata)
	s.RuleSet = c.DefaultRuleSet.Merge(s.RuleSet).Merge(c.OverrideRuleSet)
	return s
}

func addsAttachments(c subjects.Config) bool {
	return c.DefaultMetadata != nil || c.OverrideMetadata != nil || c.DefaultRuleSet != nil || c.OverrideRuleSet != nil
}

func withVersion(m *subjects.Metadata, number int32) *subjects.Metadata {
	return m.Merge(&subjects.Metadata{Properties: map[string]string{versionProperty: strconv.Itoa(int(number))}})
}
