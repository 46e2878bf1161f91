package zk

// These constants roughly limit the operations and bytes in one ZooKeeper multi request.
const (
	mirrorOps   = 500
	mirrorBytes = 256 << 10
)

// mirrorOp contains the operations for one znode. They are always sent in the same multi.
type mirrorOp struct {
	path string
	ops  ops
	// bytes is the size of the data that the operations write.
	bytes int
}

// size returns approximately how many bytes the operations add to a multi.
func (o mirrorOp) size() int { return len(o.ops)*(len(o.path)+100) + o.bytes }

// opBatch collects the operations for one multi.
type opBatch struct {
	ops []mirrorOp
	// count is the total number of ZooKeeper operations in the batch.
	count int
	bytes int
}

func (b *opBatch) add(o mirrorOp) {
	b.ops = append(b.ops, o)
	b.count += len(o.ops)
	b.bytes += o.size()
}

func (b *opBatch) isFull() bool { return b.count >= mirrorOps || b.bytes >= mirrorBytes }

// take returns the operations, and empties the batch.
func (b *opBatch) take() []mirrorOp {
	taken := b.ops
	*b = opBatch{}
	return taken
}

func joinOps(batch []mirrorOp) (multi ops) {
	for _, o := range batch {
		multi = append(multi, o.ops...)
	}
	return multi
}
