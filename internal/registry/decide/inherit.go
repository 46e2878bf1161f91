package decide

import (
	"cmp"
	"strconv"

	"gregor/internal/registry"
	"gregor/internal/registry/subjects"
)

// versionProperty is the metadata property that contains the version number. Setting it makes a
// schema differ from all earlier versions, even if the text is the same.
const versionProperty = "confluent:version"

// complete returns the schema to register. It fills in what r omits from the subject's latest
// version and config. number is the new version's number.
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
		// The response will contain the text of the latest version, so Write permission alone is
		// not enough.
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

// inherit fills in the metadata and rules of the schema s. If s lacks them, they are copied from
// the subject's latest version, which may be nil. The config is then merged in: s takes precedence
// over the config's defaults, and the config's overrides take precedence over s.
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
