package doctor

import (
	"fmt"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
)

// longestMirrorLagSeconds is also the limit of the alert MirrorFallsBehind.
const longestMirrorLagSeconds = 300

// judgeMirrors reports the partitions that are far behind their source without an error or a pause.
// The check of problems has those causes.
func judgeMirrors(f *facts) (found findings) {
	var behind affected
	for _, b := range f.Brokers {
		for _, m := range b.Mirrors {
			for t, p := range mirror.Partitions(m.Topics) {
				if t.State != metadata.MirrorFollowing || p.Error != "" || p.LagSeconds <= longestMirrorLagSeconds {
					continue
				}
				lag := roughly(p.LagSeconds)
				if p.Lag > 0 {
					lag += ", " + words.Count(p.Lag, "offset")
				}
				behind.addPartition(at(t.Name, p.Partition), fmt.Sprintf(" (mirror %s, %s)", m.Name, lag))
			}
		}
	}
	found.addAbout(behind, StatusWarning,
		"Mirrored partitions are more than five minutes behind their source, and a failover would lose that.",
		"After a create or a resume, wait while the lag in gregor mirror status falls. Otherwise raise the limit with "+
			"gregor mirror update --rate, and check the link to the source and the quota of the mirror's user there.")
	return found
}
