package subjects

// Only a Machine calls the methods in this file, and only on its own State.

// put adds or replaces a version, unless that would change what its id means.
func (s *State) put(v *Version) error {
	id := v.contextID()
	owner := s.FirstUse(id.context, id.id)
	switch {
	case owner == nil:
		s.counts.Schemas++
	case !owner.mayShareID(v):
		return errIDInUse
	case owner.Text == v.Text:
		v.Text = owner.Text // One copy serves all subjects.
	}
	old := s.Version(v.Subject, v.Number, All)
	switch {
	case old == nil:
	case old.ID == v.ID:
		s.unlink(old)
	default:
		s.remove(old)
		if len(s.keys.get(v.entry())) > 1 {
			s.unsettled.set(v.entry(), true) // Another key may still claim the old id.
		}
	}
	s.link(v)
	if s.unrecorded.get(id) {
		s.unrecorded.delete(id)
		s.retired.delete(id)
	}
	return nil
}

// remove drops a version, if it is not nil, and retires its id with the last use.
func (s *State) remove(v *Version) {
	if v == nil {
		return
	}
	s.unlink(v)
	id := v.contextID()
	if s.FirstUse(id.context, id.id) != nil {
		return
	}
	s.counts.Schemas--
	if guid, ok := s.Retired(id.context, id.id); !ok || guid != v.GUID {
		s.retired.set(id, new(v.GUID))
		s.unrecorded.set(id, true)
	}
}

// reserve retires an id unless it is known.
func (s *State) reserve(id contextID, guid GUID) {
	if s.FirstUse(id.context, id.id) == nil && s.retired.get(id) == nil {
		s.retired.set(id, new(guid))
		s.unrecorded.set(id, true)
	}
}

func (s *State) link(v *Version) {
	if v.Deleted {
		s.deleted.set(v.place(), v)
	} else {
		if !s.Has(v.Subject, Live) {
			s.counts.Subjects++
		}
		s.live.set(v.place(), v)
	}
	s.byID.set(v.idKey(), v)
	s.byGUID.set(v.guidKey(), v)
	for _, r := range v.References {
		s.referrers.set(v.referenceKey(r), v)
	}
}

func (s *State) unlink(v *Version) {
	if v.Deleted {
		s.deleted.delete(v.place())
	} else {
		s.live.delete(v.place())
		if !s.Has(v.Subject, Live) {
			s.counts.Subjects--
		}
	}
	s.byID.delete(v.idKey())
	s.byGUID.delete(v.guidKey())
	for _, r := range v.References {
		s.referrers.delete(v.referenceKey(r))
	}
}
