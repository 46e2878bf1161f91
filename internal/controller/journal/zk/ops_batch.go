package zk

// The approximate limits of a multi.
const (
	mirrorOps   = 500
	mirrorBytes = 256 << 10
)

// mirrorOp has the operations for one znode. They always go into the same multi.
type mirrorOp struct {
	path  string
	ops   ops
	bytes int // of their data
}

// size returns approximately how many bytes the operations add to a multi.
func (o mirrorOp) size() int { return len(o.ops)*(len(o.path)+100) + o.bytes }

// opBatch collects the operations for one multi.
type opBatch struct {
	ops   []mirrorOp
	count int // of the operations in ops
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
