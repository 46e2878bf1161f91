package protobuf

import (
	"fmt"
	"slices"
	"strings"
)

const (
	edition2023 = "2023"
	edition2024 = "2024"

	featuresOption = "features"
)

// features are the rules by which values are encoded. The syntax of a file fixes them. In an
// edition, the options of a file, a field or an enum can change them; protoc allows these features
// nowhere else.
type features struct {
	// presence is the label that has the same meaning outside of editions. It is empty for a field
	// that does not tell its default from no value, for a map, and in a oneof.
	presence    string
	isOpenEnum  bool
	isPacked    bool
	needsUTF8   bool
	isDelimited bool // a message is written between two tags, as a group is
}

// resolveFeatures sets f.isEdition and f.features.
//
// The descriptor of an edition is stored without a syntax and without its edition, and ids depend
// on that text. Its features are kept, though, and only editions can have features. So such a text
// is treated as edition 2023, which encodes values as edition 2024 does.
func (f *file) resolveFeatures() {
	f.isEdition = f.edition != ""
	if f.syntax == "" && !f.isEdition {
		f.visitOptions(func(all options) { f.isEdition = f.isEdition || all.standard(featuresOption).kind == aggregateValue })
	}
	if f.isEdition || f.syntax == proto3 {
		f.features = features{isOpenEnum: true, isPacked: true, needsUTF8: true}
	}
	if f.isEdition {
		f.features.presence = optional
		f.features = f.featuresWith(f.options)
	}
}

// featuresWith returns the features of a declaration in f that has the given options.
func (f *file) featuresWith(all options) features {
	result := f.features
	if !f.isEdition {
		return result
	}
	for _, e := range all.features() {
		switch e.key {
		case "field_presence":
			result.presence = presenceNamed(e.value.text)
		case "enum_type":
			result.isOpenEnum = e.value.text == "OPEN"
		case "repeated_field_encoding":
			result.isPacked = e.value.text == "PACKED"
		case "utf8_validation":
			result.needsUTF8 = e.value.text == "VERIFY"
		case "message_encoding":
			result.isDelimited = e.value.text == "DELIMITED"
		}
	}
	return result
}

func presenceNamed(constant string) string {
	switch constant {
	case "IMPLICIT":
		return ""
	case "LEGACY_REQUIRED":
		return required
	}
	return optional
}

// resolveFeatures sets the features of a field, whose type must have been resolved.
func (f *field) resolveFeatures(of *file, isInMapEntry bool) {
	f.features = of.featuresWith(f.options)
	if !of.isEdition || f.isRepeated() || f.oneof != nil || f.label == required {
		f.presence = f.label
	}
	if packed := f.options.standard("packed"); packed.isPresent() {
		f.isPacked = packed.isTrue()
	}
	f.isDelimited = f.isGroup || f.isDelimited && f.typ.message != nil && f.entry == nil && !isInMapEntry
	f.isPacked = f.isPacked && f.isPackable()
}

// featureConstants has the values of the features that affect records, at their numbers.
var featureConstants = map[string][]string{
	"field_presence":          {1: "EXPLICIT", "IMPLICIT", "LEGACY_REQUIRED"},
	"enum_type":               {1: "OPEN", "CLOSED"},
	"repeated_field_encoding": {1: "PACKED", "EXPANDED"},
	"utf8_validation":         {2: "VERIFY", "NONE"},
	"message_encoding":        {1: "LENGTH_PREFIXED", "DELIMITED"},
}

// features returns the features that the options set, as "features.a = B" or as
// "features = {a: B}". The second form may give a constant by its number.
func (all options) features() []entry {
	var set []entry
	for _, o := range all {
		switch name, isFeature := strings.CutPrefix(o.name, featuresOption+"."); {
		case o.isCustom || len(o.path) > 0:
		case isFeature:
			set = append(set, entry{name, o.value})
		case o.name == featuresOption:
			set = append(set, o.value.entries...)
		}
	}
	for i, e := range set {
		if n := e.value.int(); 0 < n && n < len(featureConstants[e.key]) {
			set[i].value = word(featureConstants[e.key][n])
		}
	}
	return set
}

// checkFeatures returns an error for an option that an edition cannot have. Other unknown options
// are harmless, but with a misspelled feature records would be encoded in the wrong way.
func (all options) checkFeatures() error {
	if all.standard("packed").isPresent() {
		return fmt.Errorf("editions have no option packed; set %s.repeated_field_encoding", featuresOption)
	}
	for _, e := range all.features() {
		if constants := featureConstants[e.key]; constants != nil && (e.value.text == "" || !slices.Contains(constants, e.value.text)) {
			choices := strings.TrimLeft(strings.Join(constants, ", "), ", ")
			return fmt.Errorf("the feature %s must be one of %s, not %.40q", e.key, choices, e.value.text)
		}
	}
	return nil
}
