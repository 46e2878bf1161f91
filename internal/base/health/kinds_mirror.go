package health

import "time"

// The problems of mirrors. The subject is a partition for the first two kinds, a topic for the
// third, and a mirror for the others.
const (
	MirrorStalled       Kind = "mirror_stalled"
	MirrorMissedRecords Kind = "mirror_missed_records"
	MirrorStopped       Kind = "mirror_stopped"
	MirrorIncomplete    Kind = "mirror_incomplete"
	MirrorSkips         Kind = "mirror_skips"
	MirrorPaused        Kind = "mirror_paused"
)

// mirrorKinds describes the health problems that mirrors can report.
func mirrorKinds() []Description {
	// An election or a restart at the source stops a mirror for a few seconds.
	const grace = 10 * time.Second
	return []Description{{
		Kind:        MirrorStalled,
		Severity:    Error,
		GracePeriod: grace,
		AlertAfter:  time.Minute,
		Summary:     "A mirrored partition gets no records from its source, so a failover would lose more and more of them.",
		Advice: "Remove the cause that the detail names; the mirror tries again by itself, and gregor mirror status shows all partitions. " +
			"If the source is gone for good, gregor mirror failover opens the topics.",
	}, {
		Kind:     MirrorMissedRecords,
		Severity: Warning,
		Summary:  "Within the last hour, the source of a mirror has deleted records before they were copied.",
		Advice: "The copy goes on after these records, which neither cluster has any more. " +
			"Raise the retention at the source, or the rate of the mirror, and keep its pauses short.",
	}, {
		Kind:        MirrorStopped,
		Severity:    Error,
		GracePeriod: grace,
		AlertAfter:  time.Minute,
		Summary:     "A promotion or a failover has begun, but has not opened a topic.",
		Advice:      "Repeat gregor mirror promote or gregor mirror failover. To follow the source again instead, run gregor mirror resume.",
	}, {
		Kind:        MirrorIncomplete,
		Severity:    Error,
		GracePeriod: grace,
		AlertAfter:  5 * time.Minute,
		Summary:     "A mirror cannot copy new topics, settings, ACLs, schemas or the offsets of groups.",
		Advice:      "Remove the cause that the detail names; the mirror tries again every few seconds.",
	}, {
		Kind:        MirrorSkips,
		Severity:    Warning,
		GracePeriod: grace,
		AlertAfter:  time.Hour,
		Summary:     "A mirror leaves out a topic, a group, a setting or the ACLs.",
		Advice:      "The detail says what is left out, and why. Correct that, or narrow the mirror with gregor mirror update.",
	}, {
		Kind:       MirrorPaused,
		Severity:   Note,
		AlertAfter: time.Hour,
		Summary:    "A mirror is paused, so a failover would lose all that its source has received since.",
		Advice:     "Run gregor mirror resume before the retention of the source deletes records that are not copied.",
	}}
}
