package collect

// schemas adds the size of the schema registry, if this broker has loaded the schemas.
func (s *scrape) schemas() {
	counts, loaded := s.Broker.Schemas.Counts()
	if !loaded {
		return
	}
	s.Gauge("gregor_registry_subjects", "Subjects in the schema registry.").Int("", int64(counts.Subjects))
	s.Gauge("gregor_registry_versions", "Versions of all subjects.").Int("", int64(counts.Versions))
	s.Gauge("gregor_registry_schemas", "Schemas with an id.").Int("", int64(counts.Schemas))
	s.Gauge("gregor_registry_skipped_records", "Damaged or unknown records that this broker has found in the topic of the schemas.").Int("",
		int64(counts.Skipped))
}
