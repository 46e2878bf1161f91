// Package owner decides which processes may write and delete below a prefix of the store. Any
// cluster may read.
//
// One object, the claim, names the owning cluster. The first cluster that finds no claim writes it,
// and only a tool transfers it to another cluster. A broker must call [Guard.Allow] before each
// write and each deletion, and trusts one read of the claim only for a short lease.
//
// The hard case is a clone: a cluster started from copies of the original's directories, which
// messages call "a copy". A clone has the same ids, and its retention would delete the original's
// segments. So the claim contains two more things (decision 39):
//
//   - The writers are the processes that may write. Each process picks a random id at its start,
//     which no clone shares. A new process adds itself to the claim as an applicant. A writer
//     admits the applicant if it is registered in the writer's own cluster.
//   - The token identifies a record in __remote_log_metadata. If no writer answers, an applicant
//     whose catalog contains the token may replace all writers. Writers regularly replace ("move")
//     the token, so a clone falls behind permanently. The applicant must also run on the files of a
//     former writer, with the same address or in the same place (see [Places]).
//
// admission.go explains why a cluster and its clone never write at the same time.
package owner
