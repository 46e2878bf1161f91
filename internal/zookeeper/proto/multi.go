package proto

// multiHeader precedes each operation in a multi request, and each result in its reply. A header
// with done set ends the list.
type multiHeader struct {
	op   Op
	done bool
	err  int32
}

func (h multiHeader) append(b []byte) []byte {
	return AppendInt32(AppendBool(AppendInt32(b, int32(h.op)), h.done), h.err)
}

func (d *Decoder) multiHeader() multiHeader {
	return multiHeader{op: Op(d.Int32()), done: d.Bool(), err: d.Int32()}
}

var endOfMulti = multiHeader{op: -1, done: true, err: -1}

// reads reports whether an operation is allowed in a multiRead request. As in ZooKeeper's
// MultiOperationRecord, a request that mixes reads and writes is malformed.
func (o Op) reads() bool { return o == OpGetData || o == OpGetChildren }

func (d *Decoder) multi(op Op) *MultiRequest {
	m := &MultiRequest{Type: op}
	for d.err == nil {
		h := d.multiHeader()
		if d.err != nil || h.done {
			break
		}
		if h.op.reads() != (op == OpMultiRead) {
			d.fail("operation %s in a %s", h.op, op)
			break
		}
		r := d.part(h.op)
		if c, ok := r.(*CreateRequest); ok && d.err == nil {
			c.normalizeType(d)
		}
		m.Ops = append(m.Ops, r)
	}
	return m
}

// normalizeType sets r.Type for a create operation inside a multi request. As in ZooKeeper's
// Op.Create, the create mode in r.Flags takes precedence over the type in the operation's header.
// An unknown mode makes the whole request malformed.
func (r *CreateRequest) normalizeType(d *Decoder) {
	switch r.Flags {
	case ModePersistent, ModeEphemeral, ModePersistentSequential, ModeEphemeralSequential:
		if r.Type != OpCreate2 {
			r.Type = OpCreate
		}
	case ModeContainer:
		r.Type = OpCreateContainer
	case ModePersistentTTL, ModePersistentSequentialTTL:
		if r.Type != OpCreateTTL { // the TTL is missing
			d.fail("create of a TTL node without a TTL, flags %d", r.Flags)
		}
	default:
		d.fail("create with unknown flags %d", r.Flags)
	}
}

// Append appends the encoded request, with all its operations, to b.
func (r *MultiRequest) Append(b []byte) []byte {
	for _, op := range r.Ops {
		b = multiHeader{op: op.Op(), err: -1}.append(b)
		b = op.Append(b)
	}
	return endOfMulti.append(b)
}

// MultiReply contains the replies to the parts of a multi or multiRead, in order.
type MultiReply struct{ Parts []MultiPart }

// MultiPart is the result of one operation of a multi request: an error or a reply. If the request
// has failed, every result is of the error type. Err is OK for the operations before the failed
// operation, and RuntimeInconsistency for the operations after it.
type MultiPart struct {
	// Op is OpError for an error, and OpCreate2 for all creates whose reply has a stat.
	Op    Op
	Err   Code
	Reply Reply // nil if the reply has no body
}

// Append appends the encoded reply to b.
func (r *MultiReply) Append(b []byte) []byte {
	for _, p := range r.Parts {
		b = multiHeader{op: p.Op, err: int32(p.Err)}.append(b)
		if p.Op == OpError {
			b = AppendInt32(b, int32(p.Err))
		} else if p.Reply != nil {
			b = p.Reply.Append(b)
		}
	}
	return endOfMulti.append(b)
}

func (d *Decoder) multiReply() *MultiReply {
	m := &MultiReply{}
	for d.err == nil {
		h := d.multiHeader()
		if d.err != nil || h.done {
			break
		}
		p := MultiPart{Op: h.op, Err: Code(h.err)}
		switch h.op {
		case OpError:
			p.Err = Code(d.Int32())
		case OpDelete, OpCheck:
		case OpCreate, OpCreate2, OpSetData, OpGetData, OpGetChildren:
			p.Reply = d.reply(h.op)
		default:
			d.fail("operation %s in the reply to a multi", h.op)
		}
		m.Parts = append(m.Parts, p)
	}
	return m
}
