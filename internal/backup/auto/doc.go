// Package auto makes a cluster back itself up, if its brokers have the setting backup.url.
//
// The coordinating broker is the running one with the lowest id that has the setting. It calls
// [create.Run] when the newest generation is older than the interval (schedule.go). The store is
// the only state, so a restart or another coordinating broker neither skips nor repeats a backup.
// Each broker with the setting reads the age there too, and reports a backup that is too old
// (status.go).
//
// The coordinating broker hands each job to the leader of its partition (distribute.go), which
// reads from itself and writes to the store (leader.go). It does the jobs of a broker that has no
// setting, or that does not answer, by itself.
//
// # Who is trusted
//
// A forged job could spoil a chain, and without an authorizer any client may send any request. So
// no request carries a job. It only names a broker and a random token, and the leader asks that
// broker for the jobs, at the address in the metadata.
//
// # One store
//
// Each broker announces its store and its key in its registration. No backup begins while two of
// them differ. The same path may still be another directory on each machine. So the coordinating
// broker puts an empty object into the store, and a leader that does not find it writes nothing.
package auto
