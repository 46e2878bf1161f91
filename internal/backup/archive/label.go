package archive

import (
	"fmt"
	"strings"

	"gregor/internal/metadata"
	"gregor/internal/tiered/packed"
)

// Label returns what a topic that is restored from g carries in its new cluster. It names the
// generation, and the saved topic.
func (g *Generation) Label(t *Topic) string {
	return g.Entry.Checksum + "/" + packed.Checksum(fmt.Appendf(nil, "%s/%s/%s", g.Entry.Cluster, t.Name, metadata.UUID(t.ID)))
}

// GenerationOfLabel returns the checksum of the generation in a label.
func GenerationOfLabel(label string) string {
	checksum, _, _ := strings.Cut(label, "/")
	return checksum
}

// TopicOfLabel returns the part of a label that is the same for a topic in all generations.
func TopicOfLabel(label string) string {
	_, topic, _ := strings.Cut(label, "/")
	return topic
}
