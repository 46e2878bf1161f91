// Package archive reads and writes the objects of a backup. Below <prefix>gregor-backup/ there are:
//
//	generations/<number>_<time>_<checksum>_<selection>_<cluster>.json.gz
//	records/<cluster>/<topic>/<topic id>.<partition>.<chain>/<piece>
//
// A [Piece] has the record batches of a range of offsets, as the broker has sent them. A [Chain] is
// the folder with the pieces of one history of one partition. A partition begins a new chain when
// its log no longer continues the old one.
//
// A [Generation] describes the cluster at one time, and names a chain and a range of offsets for
// each partition. It does not list the pieces, so its size does not grow with the number of backups
// before it. Their keys say all that is needed to choose them, and to check what was downloaded.
package archive
