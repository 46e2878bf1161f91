package rebuild

import (
	"maps"

	"gregor/internal/metadata"
)

// restoredFromTrash returns the present names of the topics that the base has in the trash, although a log shows a later leader. If they
// stayed there, they would expire with all that was written since.
func (b *builder) restoredFromTrash() map[metadata.UUID]string {
	names := map[metadata.UUID]string{}
	for _, d := range b.Directories {
		for _, r := range d.Replicas {
			if p := b.base.Trashed(r.TopicID).Partition(r.Partition); p != nil && !r.Stray && r.LatestEpoch >= p.LeaderEpoch {
				names[r.TopicID] = r.Topic
			}
		}
	}
	return names
}

func (b *builder) addFromTrash(name string, old *metadata.TrashedTopic) {
	t := &topic{name: name, id: old.ID, config: map[string]string{}}
	maps.Copy(t.config, old.Settings)
	if name != old.Name && old.Settings["remote.storage.enable"] != "" {
		t.config[metadata.RemoteNameKey] = metadata.RemoteName(old.Name, old.Settings)
	}
	for _, p := range old.Partitions {
		served := *p
		served.Comeback = nil
		t.partitions = append(t.partitions, &served)
	}
	b.topics[name] = t
	b.change("Take topic %s (id %s) out of the trash with its settings and replicas, because the directories show that it was restored.", name, old.ID)
}
