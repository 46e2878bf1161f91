package replica

import (
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// This file continues a partition that comes back from the trash.

// comebackOf returns the restore of a replica's topic, or nil.
func (m *Manager) comebackOf(p *Partition) *metadata.Comeback {
	if t := m.current.Load().TopicByID(p.id); t != nil {
		return t.Comeback
	}
	return nil
}

// namesFor returns the names of the logs that a step needs. A topic that comes back under another name waits until its log has left the
// former one.
func (m *Manager) namesFor(s *step) []log.Name {
	names := []log.Name{s.p.name()}
	if s.to.Comeback == nil || s.p.log.Load() != nil {
		return names
	}
	if c := m.comebackOf(s.p); c != nil && c.FormerName != s.p.topic {
		names = append(names, log.Name{Topic: c.FormerName, Partition: s.p.index})
	}
	return names
}

// leaveFormerName sets a log aside that an error has kept under the name which its topic had before the trash.
func (m *Manager) leaveFormerName(p *Partition) error {
	c := m.comebackOf(p)
	if c == nil || c.FormerName == p.topic {
		return nil
	}
	if l := m.o.Dirs.Get(c.FormerName, p.index); l == nil || l.TopicID() != p.id {
		return nil
	}
	return m.o.Dirs.MoveToTrash(log.Name{Topic: c.FormerName, Partition: p.index})
}
