package record

// ParseLeaderChangeMessage reads the value of a LEADER_CHANGE record.
func ParseLeaderChangeMessage(value []byte) (LeaderChangeMessage, error) {
	r := flexible{p: value}
	m := LeaderChangeMessage{Version: r.i16(), LeaderID: r.i32()}
	for _, voters := range []*[]Voter{&m.Voters, &m.GrantingVoters} {
		for range r.count() {
			v := Voter{ID: r.i32()}
			if m.Version >= 1 {
				v.DirectoryID = r.uuid()
			}
			r.tags()
			*voters = append(*voters, v)
		}
	}
	r.tags()
	return m, r.end("leader change message")
}

// ParseSnapshotFooter reads the value of a SNAPSHOT_FOOTER record.
func ParseSnapshotFooter(value []byte) (SnapshotFooter, error) {
	r := flexible{p: value}
	m := SnapshotFooter{Version: r.i16()}
	r.tags()
	return m, r.end("snapshot footer")
}
