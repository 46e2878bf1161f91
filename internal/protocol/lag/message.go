package lag

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// lagTag is the tagged field of this package. It contains:
//   - in a group of an OffsetFetch or DescribeShareGroupOffsets request: nothing
//   - in a topic of an OffsetFetch response: the Times of each partition
//   - in a ListOffsets request: nothing, and in each partition a list of Question
//   - in a partition of the response: the Lag for each question
//
// A change of these structs needs another tag.
const lagTag = 26580

// unsubscribedTag is an empty field of a topic in a coordinator's response. It stands for
// [Position.IsUnsubscribed].
const unsubscribedTag = 26581

// MaxQuestions limits the questions in one request. A scrape within the default of
// metrics.max.series fits, so it waits only once for a leader with a slow disk.
const MaxQuestions = 70_000

// Ask makes a ListOffsets request, or a group in a request for offsets, ask for the lag.
func Ask(tags *kmsg.Tags) { tags.Set(lagTag, nil) }

// IsAsked reports whether Ask was called on the tags.
func IsAsked(tags *kmsg.Tags) bool { return tagged.Has(tags, lagTag) }

// SetUnsubscribed marks a topic in a coordinator's response as one that the group no longer reads.
func SetUnsubscribed(tags *kmsg.Tags) { tags.Set(unsubscribedTag, nil) }

// IsUnsubscribed reports whether a topic has that mark.
func IsUnsubscribed(tags *kmsg.Tags) bool { return tagged.Has(tags, unsubscribedTag) }

// Put stores a list in the tagged field.
func Put[T Times | Question | Lag](tags *kmsg.Tags, list []T) {
	value, _ := binary.Append(nil, binary.BigEndian, list) // Structs of a fixed size always encode.
	tags.Set(lagTag, value)
}

// Get returns the list in the tagged field. It returns nil if the field is missing or malformed, or
// has more entries than limit.
func Get[T Times | Question | Lag](tags *kmsg.Tags, limit int) []T {
	value, _ := tagged.Value(tags, lagTag)
	size := binary.Size(new(T))
	if len(value) == 0 || len(value)%size != 0 || len(value)/size > limit {
		return nil
	}
	list := make([]T, len(value)/size)
	if _, err := binary.Decode(value, binary.BigEndian, list); err != nil {
		return nil
	}
	return list
}
