package replica

import (
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// comebackOf returns the details of the restore if p's topic was deleted and then restored.
// Otherwise it returns nil.
func (m *Manager) comebackOf(p *Partition) *metadata.Comeback {
	if t := m.current.Load().TopicByID(p.id); t != nil {
		return t.Comeback
	}
	return nil
}

// namesFor returns the partition names to lock while the metadata change s is applied. If s
// restores a deleted topic under a new name, the result includes the former name. The restore then
// waits until the deletion has finished moving the log to the trash.
func (m *Manager) namesFor(s *step) []ident.TopicPartition {
	names := []ident.TopicPartition{s.p.name()}
	if s.to.Comeback == nil || s.p.log.Load() != nil {
		return names
	}
	if c := m.comebackOf(s.p); c != nil && c.FormerName != s.p.topic {
		names = append(names, ident.TopicPartition{Topic: c.FormerName, Partition: s.p.index})
	}
	return names
}

// leaveFormerName handles a deleted topic that is restored under a new name. If moving its log to
// the trash failed at the deletion, the log still exists under the former name. leaveFormerName
// moves it to the trash now, where the restore expects it.
func (m *Manager) leaveFormerName(p *Partition) error {
	c := m.comebackOf(p)
	if c == nil || c.FormerName == p.topic {
		return nil
	}
	if l := m.o.Dirs.Get(c.FormerName, p.index); l == nil || l.TopicID() != p.id {
		return nil
	}
	return m.o.Dirs.MoveToTrash(ident.TopicPartition{Topic: c.FormerName, Partition: p.index})
}
