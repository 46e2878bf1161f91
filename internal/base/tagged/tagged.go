// Package tagged reads the tagged fields (KIP-482) that gregor adds to Kafka's messages. Apache
// Kafka ignores them.
package tagged

import "github.com/twmb/franz-go/pkg/kmsg"

// Value returns the content of the tagged field with the wanted number, and whether that field is
// present.
func Value(tags *kmsg.Tags, wanted uint32) (value []byte, found bool) {
	tags.Each(func(tag uint32, content []byte) {
		if tag == wanted {
			value = content
			found = true
		}
	})
	return value, found
}

// Has reports whether the tagged field with the wanted number is present, even if it is empty.
func Has(tags *kmsg.Tags, wanted uint32) bool {
	_, found := Value(tags, wanted)
	return found
}
