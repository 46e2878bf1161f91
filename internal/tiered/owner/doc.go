// Package owner decides who may write and delete below a prefix of the store. Any cluster may read.
//
// One object, the claim, names the owning cluster. The first cluster that finds none writes it, and only a tool gives it to another. A broker
// asks its [Guard] before each write and each deletion.
//
// A copy of the cluster's directories has the same ids, so the claim has two more things (decision 39):
//
//   - The writers are the processes that may write. The id of a process is drawn at its start, so no copy has it. A new process adds
//     itself as an applicant, and a writer admits it if it is registered in the writer's own cluster.
//   - The token is a record of __remote_log_metadata. If no writer answers, an applicant whose catalog has the token replaces them all.
//     The token moves on, so a copy falls behind, and stays there. The applicant must also run on the files of a former writer,
//     and have its address or its place.
//
// Files:
//
//	claim.go      the object, and how a tool replaces it
//	format.go     the object as JSON
//	guard.go      what a broker knows about the claim, and for how long
//	refusal.go    why the claim is somebody else's, and how the broker reports that
//	sight.go      what it tells of the claim, so that stores can be compared
//	admission.go  how a process becomes a writer
//	silence.go    how long it waits for the writers
//	token.go      when and how a writer moves the token
//	challenge.go  how a tool has the writers show which cluster they are in
//	evidence.go   whether a prefix without a claim, or without writers, is this cluster's
//	files.go      how the copy of a stopped cluster is recognized
//	places.go     how a snapshot of its volumes is recognized
//	ballast.go    room for the claim in a full store
//	older.go      how a copy is recognized if the original writes no token
//	check.go      the check of the store at the start of a broker
package owner
