package archive

import (
	"context"
	"fmt"
	"iter"
	"path"
	"strconv"
	"strings"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

const recordsFolder = "records/"

// Log names a partition of one cluster.
type Log struct {
	Cluster   string // see [ClusterWord]
	Topic     string
	TopicID   metadata.TextUUID
	Partition int32
}

func (l Log) String() string { return fmt.Sprintf("%s-%d", l.Topic, l.Partition) }

// Chain names one history of a log. The chain with the highest number is the one that grows.
type Chain struct {
	Log
	Number int32
}

// A store in a directory reserves some names with ".gregor-" for itself. No topic has "=" in its
// name.
const reservedPart, escapedPart = ".gregor-", "=gregor-"

func (c Chain) folder() string {
	topic := strings.ReplaceAll(c.Topic, reservedPart, escapedPart)
	return fmt.Sprintf("%s/%s/%s.%d.%d/", c.Cluster, topic, ident.UUID(c.TopicID), c.Partition, c.Number)
}

func parseChain(folder string) (c Chain, ok bool) {
	levels := strings.Split(folder, "/")
	if len(levels) != 4 {
		return c, false
	}
	parts := strings.Split(levels[2], ".")
	if len(parts) != 3 {
		return c, false
	}
	// Parse errors can be ignored, because the result is formatted again and compared with the
	// folder.
	id, _ := ident.ParseUUID(parts[0])
	partition, _ := strconv.ParseInt(parts[1], 10, 32)
	number, _ := strconv.ParseInt(parts[2], 10, 32)
	topic := strings.ReplaceAll(levels[1], escapedPart, reservedPart)
	c = Chain{Log{levels[0], topic, metadata.TextUUID(id), int32(partition)}, int32(number)}
	return c, c.folder() == folder
}

// Listed is a chain with its pieces, sorted by their first offsets.
type Listed struct {
	Chain
	Pieces Pieces
}

// Chains yields the chains of a cluster, or those of all clusters if cluster is "". It holds the
// pieces of one chain at a time, and leaves out objects that no backup has written.
func (a *Archive) Chains(ctx context.Context, cluster string) iter.Seq2[Listed, error] {
	if cluster != "" {
		cluster += "/"
	}
	return func(yield func(Listed, error) bool) {
		var current Listed
		var currentFolder string
		var isChain bool
		for object, err := range a.list(ctx, recordsFolder+cluster) {
			if err != nil {
				yield(Listed{}, err)
				return
			}
			folder, name := path.Split(cluster + object.Key)
			if folder != currentFolder {
				if len(current.Pieces) > 0 && !yield(current, nil) {
					return
				}
				current = Listed{}
				currentFolder = folder
				current.Chain, isChain = parseChain(folder)
			}
			if piece, isPiece := parsePiece(name); isChain && isPiece {
				piece.WrittenMs = object.Modified.UnixMilli()
				piece.IsDamaged = object.Size != piece.SizeBytes
				current.Pieces = append(current.Pieces, piece)
			}
			// The note on a piece follows it in the listing.
			if of, isNote := strings.CutSuffix(name, suspectSuffix); isNote && len(current.Pieces) > 0 {
				last := &current.Pieces[len(current.Pieces)-1]
				last.IsSuspect = last.IsSuspect || last.name() == of
			}
		}
		if len(current.Pieces) > 0 {
			yield(current, nil)
		}
	}
}

// PieceKey returns the key of a piece in the store.
func (a *Archive) PieceKey(c Chain, p Piece) string { return a.folderKey(c) + p.name() }

func (a *Archive) folderKey(c Chain) string { return a.prefix + Folder + recordsFolder + c.folder() }

// ExplainHole returns a sentence that names the object which should have a range of offsets.
func (a *Archive) ExplainHole(l Listed, hole Range) string {
	for _, p := range l.Pieces {
		if p.IsDamaged && p.Overlaps(hole) {
			return fmt.Sprintf("%s is damaged: it does not have the size or the checksum that its key states", a.PieceKey(l.Chain, p))
		}
	}
	return fmt.Sprintf("%s%s* is missing, with the offsets %d to %d of %s", a.folderKey(l.Chain), offsetText(hole.From), hole.From,
		hole.To-1, l.Log)
}
