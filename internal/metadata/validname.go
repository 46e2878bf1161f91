package metadata

import (
	"fmt"
	"strings"
)

// MaxTopicNameLength is the maximum length of a topic name.
const MaxTopicNameLength = 249

// ValidateTopicName returns an error with Kafka's text if the name is invalid.
func ValidateTopicName(name string) error {
	switch {
	case name == "":
		return fmt.Errorf("Topic name is invalid: the empty string is not allowed")
	case name == "." || name == "..":
		return fmt.Errorf("Topic name is invalid: '%s' is not allowed", name)
	case len(name) > MaxTopicNameLength:
		return fmt.Errorf("Topic name is invalid: the length of '%s' is longer than the max allowed length %d", name, MaxTopicNameLength)
	case strings.ContainsFunc(name, func(r rune) bool { return !isTopicRune(r) }):
		return fmt.Errorf("Topic name is invalid: '%s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'",
			name)
	}
	return nil
}

func isTopicRune(r rune) bool {
	return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '.' || r == '_' || r == '-'
}

// CollisionKey returns name with each '.' replaced by '_'. Topics with the same key collide,
// because their metrics would have the same names. It returns "" if name contains neither
// character.
func CollisionKey(name string) string {
	if !strings.ContainsAny(name, "._") {
		return ""
	}
	return strings.ReplaceAll(name, ".", "_")
}
