package rebuild

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/controller"
	"gregor/internal/metadata"
)

// pinsOf returns the settings that a protected topic gets in place of those that it inherits, because the result has no registrations.
// The brokers' files may keep less than the copy says, or more, so an inherited retention gets no limit.
func (b *builder) pinsOf(image *metadata.Image, t *metadata.Topic) map[string]string {
	pins := controller.PinsForAnyBroker(image, t)
	var texts []string
	for _, key := range slices.Sorted(maps.Keys(pins)) {
		text := key + "=" + pins[key]
		if strings.HasPrefix(key, "retention.") && pins[key] != "-1" {
			text = key + "=-1 instead of " + pins[key]
			pins[key] = "-1"
		}
		texts = append(texts, text)
	}
	if len(texts) > 0 {
		b.change("Give the protected topic %s settings of its own, because its brokers may start with other defaults: %s. "+
			"To limit its retention later, lift the protection, set the former values for the topic, and turn the protection on again.", t.Name, strings.Join(texts, ", "))
	}
	return pins
}
