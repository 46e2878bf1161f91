package collect

// schemas adds the size of the schema registry, if this broker has loaded the schemas.
func (s *scrape) schemas() {
	counts, loaded := s.Broker.Schemas.Counts()
	if !loaded {
		return
	}
	s.Add("gregor_registry_subjects").Int("", int64(counts.Subjects))
	s.Add("gregor_registry_versions").Int("", int64(counts.Versions))
	s.Add("gregor_registry_schemas").Int("", int64(counts.Schemas))
	s.Add("gregor_registry_skipped_records").Int("", int64(counts.Skipped))
}
