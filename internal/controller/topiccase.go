package controller

import (
	"slices"
	"strings"

	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ignoresCaseFeature is the feature that a broker registers if its file system is case-insensitive.
// The feature is never finalized, so a controller that does not know it simply stores it.
const ignoresCaseFeature = "gregor.log.dirs.ignore.case"

// AnnounceCase records in a broker's registration whether its file system is case-insensitive.
func AnnounceCase(req *kmsg.BrokerRegistrationRequest, ignoresCase bool) {
	if ignoresCase {
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: ignoresCaseFeature, MaxSupportedVersion: 1})
	}
}

// spellings indexes the topic names that contain upper-case letters by their lower-case form. Names
// in pure lower case are looked up in the image instead.
type spellings map[string][]string

func (s spellings) update(name string, created, deleted bool) {
	lower := strings.ToLower(name)
	if lower == name {
		return
	}
	if created {
		s[lower] = append(s[lower], name)
	}
	if i := slices.Index(s[lower], name); deleted && i >= 0 {
		s[lower] = slices.Delete(s[lower], i, i+1)
	}
	if len(s[lower]) == 0 {
		delete(s, lower)
	}
}

// checkCase refuses a new topic whose name differs from another topic's only in case, if any
// broker's file system ignores case. The two topics would share their directories there. Every
// registered broker counts, because replicas can move.
func (b *topicBatch) checkCase(name string) *apiError {
	other := b.otherSpelling(name)
	if other == "" {
		return nil
	}
	for broker := range b.hard.image.Brokers() {
		if broker.Features[ignoresCaseFeature].Max > 0 {
			return refuse(kerr.InvalidTopicException,
				"Topic '%s' collides with existing topic: %s. The names differ only in upper and lower case, "+
					"which the file system of broker %d ignores. Choose another name.", name, other, broker.ID)
		}
	}
	return nil
}

// otherSpelling returns a topic whose name differs from name only in case, or "". Internal topics
// count even before they are created.
func (b *topicBatch) otherSpelling(name string) string {
	lower := strings.ToLower(name)
	internal := []string{ident.MetadataTopic, ident.OffsetsTopic, ident.TransactionsTopic, ident.ShareStateTopic, ident.RemoteLogTopic}
	if lower != name && (b.hard.image.Topic(lower) != nil || slices.Contains(internal, lower)) {
		return lower
	}
	if others := b.hard.spellings[lower]; len(others) > 0 {
		return slices.Min(others)
	}
	return b.byLowerCase[lower]
}
