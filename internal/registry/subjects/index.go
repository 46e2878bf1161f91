package subjects

// The methods in this file modify a State. Only a Machine calls them, on its private State and
// never on a snapshot.

// put adds or replaces a version. It returns errIDInUse if the id already belongs to a different
// schema: the first schema keeps the id, because records may already refer to it.
func (s *State) put(v *Version) error {
	id := v.contextID()
	owner := s.FirstUse(id.context, id.id)
	switch {
	case owner == nil:
		s.counts.Schemas++
	case !owner.mayShareID(v):
		return errIDInUse
	case owner.Text == v.Text:
		v.Text = owner.Text // share one copy of the text among all versions with this id
	}
	old := s.Version(v.Subject, v.Number, All)
	switch {
	case old == nil:
	case old.ID == v.ID:
		s.unlink(old)
	default:
		s.remove(old)
		if len(s.keys.get(v.entry())) > 1 {
			// The schema id of this version has changed. The topic has the version under several
			// record keys, because registry implementations encode a key differently. Compaction
			// keeps one record per key, so a record with the old id may survive. Mark the version
			// to be rewritten.
			s.unsettled.set(v.entry(), true)
		}
	}
	s.link(v)
	if s.unrecorded.get(id) {
		s.unrecorded.delete(id)
		s.retired.delete(id)
	}
	return nil
}

// remove deletes v, which may be nil. If no other version uses v's schema id, it marks the id as
// retired, so that no different schema gets it.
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

// reserve prevents a schema id from being given to a new schema. It does nothing if the id is in
// use or already blocked. The change is made only in memory; State.Repairs later returns the record
// that stores it.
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
