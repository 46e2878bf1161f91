// Package tree is the pure state machine of a ZooKeeper 3.8 server: nodes, sessions, ACLs and
// watches. It uses no clock, sockets, files, goroutines, random numbers or locks. Only one
// goroutine at a time may use a Tree and its Watches.
//
// A write request is turned into a transaction, which is applied before the next request:
//
//	h, txn := t.Decide(req, origin)       // the transaction; errors are transactions too and get a zxid
//	res := t.Apply(h, txn)                // the next request sees the result
//	entry := proto.AppendTxn(nil, h, txn, t.Digest())
//	reply, code := res.Reply(req.Op())
//	ws.Fire(res.Events, yield)            // the watchers that get an event
//
// The caller must append the entry to the log. It must delay the reply, the events and all later
// replies until the entry is on disk. If the disk fails, the tree must be dropped and loaded again
// from the log. Requests that only read are answered by Read.
//
// At the start, a Loader reads the newest snapshot and the later transactions are replayed. A
// snapshot is fuzzy: transactions are applied while it is written, and it may include some of their
// effects. Replaying them corrects that. So all transactions applied before the end of a snapshot
// must be on disk before the snapshot is used.
package tree
