package metadata

import (
	"cmp"
	"slices"
)

// FormerTopic is a topic that gave up a name when it was deleted. It is now in the trash, or has
// been restored from there.
type FormerTopic struct {
	ID UUID
	// DeletedMs is the time of the deletion. If the topic was deleted several times, it lies
	// between the first deletion and the last. It is 0 if a recovery of the metadata has lost the
	// time.
	DeletedMs int64
}

// FormerTopics returns, for each name, the topics that were deleted under that name, in the order
// of their deletion. It leaves out those that are deleted for good. It visits all topics of the
// image.
func (i *Image) FormerTopics() map[string][]FormerTopic {
	byName := map[string][]FormerTopic{}
	for t := range i.Trash() {
		for _, name := range slices.Concat(t.EarlierNames, []string{t.Name}) {
			byName[name] = append(byName[name], FormerTopic{t.ID, t.DeletedMs})
		}
	}
	for t := range i.Topics() {
		for _, name := range t.Comeback.Names() {
			byName[name] = append(byName[name], FormerTopic{t.ID, t.Comeback.RestoredMs - t.Comeback.PauseMs})
		}
	}
	for _, topics := range byName {
		slices.SortStableFunc(topics, func(a, b FormerTopic) int { return cmp.Compare(a.DeletedMs, b.DeletedMs) })
	}
	return byName
}
