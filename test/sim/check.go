package sim

import (
	"hash/fnv"
	"slices"

	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
)

// checker records everything that was committed or acknowledged, and checks these invariants after
// every step:
//
//   - All nodes receive the same batch at each offset of the metadata log.
//   - An epoch of the metadata log has one leader, which has all earlier committed batches.
//   - A leader epoch of a partition is led by one process, whose log has all earlier committed
//     batches.
//   - The high watermark of a replica never decreases, and below it all replicas have the same
//     batches.
//   - Each member of the ISR, according to the newest metadata, has all that its leader has
//     committed.
//   - A batch acknowledged with acks=all is committed, and is on at least min.insync.replicas
//     nodes.
//   - Two logs that have the same epoch at an offset have the same batches up to that offset.
//   - At the end, each acknowledged batch is in the log once, in the order of its producer.
type checker struct {
	c *cluster

	metadata map[int64]metadataBatch // by offset
	frontier int64                   // the first metadata offset that no node has received
	leaders  map[int32]int32         // the leader of each epoch of the metadata log
	image    *metadata.Image         // all committed metadata

	partitions map[partitionKey]*partitionState
	order      []*partitionState // the partitions of image, sorted by name
	led        map[leadership]processKey
	acks       []ack // the acknowledgements of the current step
}

type metadataBatch struct {
	last  int64
	epoch int32
	hash  uint64
}

type processKey struct {
	node int32
	run  int
}

type partitionKey struct {
	topic metadata.UUID
	index int32
}

type leadership struct {
	partitionKey
	epoch int32
}

// partitionState is what is known of one partition.
type partitionState struct {
	key       partitionKey
	topic     string
	committed []batchInfo
	acked     []ack
	deleted   int64           // records below this offset were deleted, and are not checked
	ends      map[int32]int64 // log ends of nodes that are down
}

// batchInfo is a batch as all replicas must have it.
type batchInfo struct {
	base, last int64
	epoch      int32
	crc        uint32
	producer   int64
	sequence   int32
}

func (p *partitionState) end() int64 {
	if len(p.committed) == 0 {
		return 0
	}
	return p.committed[len(p.committed)-1].last + 1
}

// owns reports whether a log belongs to this partition. A log that lost its topic id in a power
// failure is matched by name.
func (p *partitionState) owns(l *log.Log) bool {
	id := metadata.UUID(l.TopicID())
	return id == p.key.topic || id.IsZero()
}

// find gives the committed batch that holds an offset.
func (p *partitionState) find(offset int64) (batchInfo, bool) {
	i, _ := slices.BinarySearchFunc(p.committed, offset, func(b batchInfo, offset int64) int {
		if b.last < offset {
			return -1
		}
		return 1
	})
	if i == len(p.committed) || p.committed[i].base > offset {
		return batchInfo{}, false
	}
	return p.committed[i], true
}

// ack is a batch that was acknowledged with acks=all.
type ack struct {
	key      partitionKey
	leader   int32
	base     int64
	last     int64
	epoch    int32 // the epoch of the leader that appended the batch
	crc      uint32
	producer int64
	sequence int32
}

// view is the state that the checker has observed in one process.
type view struct {
	metadata   int64 // the last offset of the metadata log that the process has received
	partitions map[partitionKey]*replicaView
}

type replicaView struct {
	log           *log.Log
	highWatermark int64
	checked       int64 // batches below this offset have been compared
	leads         bool
	epoch         int32
}

func newChecker(c *cluster) *checker {
	return &checker{
		c: c, metadata: map[int64]metadataBatch{}, leaders: map[int32]int32{}, image: metadata.NewImage(clusterID),
		partitions: map[partitionKey]*partitionState{}, led: map[leadership]processKey{},
	}
}

func (k *checker) newView() *view {
	return &view{metadata: -1, partitions: map[partitionKey]*replicaView{}}
}

// metadataCommitted is called for each committed batch of the metadata log that a node receives. It
// checks that the node skips no offset, and that all nodes receive the same batches.
func (k *checker) metadataCommitted(p *process, b journal.Batch) {
	w := k.c.w
	h := fnv.New64a()
	for _, v := range b.Values {
		h.Write(v)
	}
	got := metadataBatch{b.LastOffset, b.Epoch, h.Sum64()}
	if w.log != nil {
		for i, v := range b.Values {
			if r, err := metadata.Parse(v); err == nil {
				w.tracef("node %d: %d: %s", p.n.id, b.Offset+int64(i), r.JSON())
			}
		}
	}
	w.note(p.n.id, "metadata", b.Offset, b.LastOffset, int64(b.Epoch), int64(got.hash))
	if b.Offset != p.view.metadata+1 {
		w.failf("node %d is handed offset %d of the metadata log after %d", p.n.id, b.Offset, p.view.metadata)
	}
	p.view.metadata = b.LastOffset
	want, known := k.metadata[b.Offset]
	switch {
	case known && got != want:
		w.failf("node %d is handed another batch at offset %d of the metadata log: %+v, others %+v", p.n.id, b.Offset, got, want)
	case !known && b.Offset != k.frontier:
		w.failf("node %d is handed offset %d of the metadata log, where others had none: they are at %d", p.n.id, b.Offset, k.frontier)
	case !known:
		k.metadata[b.Offset] = got
		k.frontier = b.LastOffset + 1
		k.apply(b)
	}
}

// apply applies a committed metadata batch to the checker's metadata image.
func (k *checker) apply(b journal.Batch) {
	delta := metadata.NewDelta(k.image)
	for _, v := range b.Values {
		r, err := metadata.Parse(v)
		if err == nil {
			switch r.Record.(type) {
			case *metadata.BeginTransactionRecord, *metadata.EndTransactionRecord:
			default:
				err = delta.Apply(r.Record)
			}
		}
		if err != nil {
			k.c.w.failf("metadata at offset %d: %v", b.Offset, err)
			return
		}
	}
	k.image = delta.Image(b.LastOffset, b.Epoch)
	if delta.IsEmpty() {
		return
	}
	k.order = k.order[:0]
	for t := range k.image.Topics() {
		for i := range t.Partitions {
			key := partitionKey{t.ID, int32(i)}
			s := k.partitions[key]
			if s == nil {
				s = &partitionState{key: key, topic: t.Name, ends: map[int32]int64{}}
				k.partitions[key] = s
			}
			k.order = append(k.order, s)
		}
	}
	for _, s := range k.order {
		k.isr(s)
	}
}

func (k *checker) controllerLeads(p *process, epoch int32, next int64) {
	w := k.c.w
	w.note(p.n.id, "leads the metadata", int64(epoch), next)
	if other, ok := k.leaders[epoch]; ok && other != p.n.id {
		w.failf("nodes %d and %d both lead the metadata log in epoch %d", other, p.n.id, epoch)
	}
	k.leaders[epoch] = p.n.id
	// The leader may have been deposed without knowing it. So it may lack committed batches, but
	// only batches of later epochs.
	for at := next; at < k.frontier; at = k.metadata[at].last + 1 {
		if b := k.metadata[at]; b.epoch <= epoch {
			w.failf("node %d leads the metadata log in epoch %d from offset %d, but offset %d of epoch %d is committed",
				p.n.id, epoch, next, at, b.epoch)
			return
		}
	}
}

// after checks the invariants after a process has taken a step.
func (k *checker) after(p *process) {
	if p.dirs == nil {
		return
	}
	p.n.disk.quiet = true
	defer func() { p.n.disk.quiet = false }()
	for _, s := range k.order {
		k.look(p, s)
	}
	acks := k.acks
	k.acks = nil
	for _, a := range acks {
		k.ackedNow(a)
	}
}

func (k *checker) look(p *process, s *partitionState) {
	w := k.c.w
	part, err := p.repl.PartitionByID(s.key.topic, s.key.index)
	if err != nil || part.Log() == nil {
		return
	}
	l := part.Log()
	v := p.view.partitions[s.key]
	if v == nil || v.log != l {
		v = &replicaView{log: l, epoch: -1, highWatermark: l.StartOffset()}
		v.checked = v.highWatermark
		p.view.partitions[s.key] = v
	}
	leads := part.ISR() != nil
	if _, epoch := part.Leader(); leads && (!v.leads || epoch != v.epoch) {
		v.epoch = epoch
		k.leadsNow(p, s, l, epoch)
	}
	v.leads = leads
	hw := l.HighWatermark()
	if hw == v.highWatermark {
		return
	}
	w.note(p.n.id, "high watermark "+s.topic, int64(s.key.index), hw)
	regaining := p.lossy && !k.inSync(s, p.n.id)
	if hw < v.highWatermark && !regaining {
		w.failf("the high watermark of %s-%d on node %d went back from %d to %d", s.topic, s.key.index, p.n.id, v.highWatermark, hw)
		return
	}
	v.highWatermark = hw
	if regaining {
		// This node has lost records, so its saved high watermark may cover records that never
		// reached its disk. Its log may mix old and new records until it is truncated to match the
		// leader's. Check the log only after the node has rejoined the ISR.
		return
	}
	k.compare(p, s, v, hw, leads)
	if leads {
		k.isr(s)
	}
}

// inSync reports whether a node is in the ISR, by the newest metadata.
func (k *checker) inSync(s *partitionState, id int32) bool {
	t := k.image.TopicByID(s.key.topic)
	return t != nil && slices.Contains(t.Partitions[s.key.index].ISR, id)
}

// leadsNow is called when a process becomes a partition's leader. It checks that the epoch has no
// other leader, and that the log has all committed batches.
func (k *checker) leadsNow(p *process, s *partitionState, l *log.Log, epoch int32) {
	w := k.c.w
	w.note(p.n.id, "leads "+s.topic, int64(s.key.index), int64(epoch), l.EndOffset())
	me, at := processKey{p.n.id, p.run}, leadership{s.key, epoch}
	if other, ok := k.led[at]; ok && other != me {
		w.failf("%s-%d is led in epoch %d by node %d (run %d) and by node %d (run %d)",
			s.topic, s.key.index, epoch, other.node, other.run, me.node, me.run)
	}
	k.led[at] = me
	// A node that learns of its leadership late may lack batches that a later leader committed.
	// That is harmless, because no replica follows it.
	if t := k.image.TopicByID(s.key.topic); t == nil || t.Partitions[s.key.index].LeaderEpoch > epoch {
		return
	}
	if end := l.EndOffset(); end < s.end() {
		w.failf("node %d leads %s-%d in epoch %d with a log up to %d, but it was committed up to %d",
			p.n.id, s.topic, s.key.index, epoch, end, s.end())
		return
	}
	list, err := batches(l, l.StartOffset(), s.end())
	if err != nil {
		w.failf("node %d: %v", p.n.id, err)
		return
	}
	k.same(p, s, list, l.StartOffset())
}

// compare checks the batches that a replica's high watermark has passed, and records new batches as
// committed.
func (k *checker) compare(p *process, s *partitionState, v *replicaView, hw int64, leads bool) {
	w := k.c.w
	from := max(v.checked, v.log.StartOffset())
	list, err := batches(v.log, from, hw)
	if err != nil {
		w.failf("node %d: %v", p.n.id, err)
		return
	}
	if n := len(list); n > 0 {
		v.checked = list[n-1].last + 1
	}
	for len(list) > 0 && leads && list[len(list)-1].base >= s.end() {
		news := slices.IndexFunc(list, func(b batchInfo) bool { return b.base >= s.end() })
		if list[news].base != s.end() {
			w.failf("%s-%d on node %d: a batch begins at %d, it is committed up to %d",
				s.topic, s.key.index, p.n.id, list[news].base, s.end())
			return
		}
		s.committed = append(s.committed, list[news:]...)
		list = list[:news]
	}
	k.same(p, s, list, from)
	if hw > s.end() {
		w.failf("node %d has %d as the high watermark of %s-%d, but no leader had more than %d", p.n.id, hw, s.topic, s.key.index, s.end())
	}
}

// same compares batches with the committed ones.
func (k *checker) same(p *process, s *partitionState, list []batchInfo, from int64) {
	for _, b := range list {
		// Skip batches that a leader has already deleted, because they may differ between replicas.
		// If the leader has deleted the end of an epoch, it cannot tell a follower where their logs
		// diverge, and reports its log start offset instead. The follower deletes its batches below
		// that offset, but they reappear if a crash loses the follower's new log start offset.
		if b.last < s.deleted {
			from = max(from, b.last+1)
			continue
		}
		want, ok := s.find(b.base)
		if !ok || want != b {
			k.c.w.failf("%s-%d on node %d has %+v, committed is %+v", s.topic, s.key.index, p.n.id, b, want)
			return
		}
		if from < b.base {
			k.c.w.failf("%s-%d on node %d has nothing at %d", s.topic, s.key.index, p.n.id, from)
			return
		}
		from = b.last + 1
	}
}

// isr checks that each member of the ISR, according to the newest metadata, has all batches that
// the leader of that epoch has committed.
func (k *checker) isr(s *partitionState) {
	t := k.image.TopicByID(s.key.topic)
	if t == nil || int(s.key.index) >= len(t.Partitions) {
		return
	}
	mp := t.Partitions[s.key.index]
	if mp.Leader < 1 {
		return
	}
	leader := k.c.nodes[mp.Leader-1].proc
	if leader == nil {
		return
	}
	v := leader.view.partitions[s.key]
	if v == nil || !v.leads || v.epoch != mp.LeaderEpoch {
		return
	}
	hw := v.log.HighWatermark()
	for _, id := range mp.ISR {
		if n := k.c.nodes[id-1]; n.lossy {
			if n.proc == nil || n.proc.reg == nil || !n.proc.reg.known(k.image) {
				continue
			}
			// The node has registered again after losing data. From now on it must have all
			// committed records whenever it is in the ISR.
			n.lossy = false
		}
		if end, ok := k.logEnd(s, id); ok && end < hw {
			k.c.w.failf("node %d is in the ISR of %s-%d with a log up to %d, but node %d, the leader, has committed up to %d",
				id, s.topic, s.key.index, end, mp.Leader, hw)
		}
	}
}

// logEnd returns the log end offset of a node's replica, even if the node is down.
func (k *checker) logEnd(s *partitionState, id int32) (int64, bool) {
	p := k.c.nodes[id-1].proc
	if p == nil || p.dirs == nil {
		end, ok := s.ends[id]
		return end, ok
	}
	l := p.dirs.Get(s.topic, s.key.index)
	if l == nil || !s.owns(l) {
		return 0, false
	}
	return l.EndOffset(), true
}

// gone records the log end offsets of a process that is ending.
func (k *checker) gone(p *process) {
	for _, s := range k.order {
		if p.dirs == nil {
			continue // the process died while loading its logs, so they are unchanged
		}
		delete(s.ends, p.n.id)
		if end, ok := k.logEnd(s, p.n.id); ok {
			s.ends[p.n.id] = end
		}
	}
}

// acked is called at the moment when a leader answers a produce request with acks=all.
func (k *checker) acked(a ack) { k.acks = append(k.acks, a) }

func (k *checker) ackedNow(a ack) {
	w, s := k.c.w, k.partitions[a.key]
	w.note(a.leader, "acks "+s.topic, int64(s.key.index), a.base, a.producer, int64(a.sequence))
	b, ok := s.find(a.base)
	if !ok || b.base != a.base || b.crc != a.crc || b.last != a.last {
		w.failf("node %d acknowledges %+v of %s-%d; committed there is %+v", a.leader, a, s.topic, s.key.index, b)
		return
	}
	s.acked = append(s.acked, a)
	copies := 0
	for _, n := range k.c.nodes {
		if end, ok := k.logEnd(s, n.id); ok && end > a.last {
			copies++
		}
	}
	least := k.c.o.MinISR
	if k.c.o.Power == powerLost {
		least = min(least, 1) // a follower may have lost the batch in a power failure
	}
	if copies < least {
		w.failf("node %d acknowledges offset %d of %s-%d, which %d nodes have", a.leader, a.base, s.topic, s.key.index, copies)
	}
}

// prefixes compares all logs of each partition with each other.
func (k *checker) prefixes() {
	for _, s := range k.order {
		var logs [][]batchInfo
		var of []int32
		for _, n := range k.c.nodes {
			if n.proc == nil || n.proc.dirs == nil {
				continue
			}
			l := n.proc.dirs.Get(s.topic, s.key.index)
			if l == nil || !s.owns(l) {
				continue
			}
			n.disk.quiet = true
			defer func() { n.disk.quiet = false }()
			list, err := batches(l, l.StartOffset(), l.EndOffset())
			if err != nil {
				k.c.w.failf("node %d: %v", n.id, err)
				return
			}
			// Ignore batches that a leader has already deleted. A follower may still have different
			// batches at those offsets; see checker.same.
			list = slices.DeleteFunc(list, func(b batchInfo) bool { return b.last < s.deleted })
			logs, of = append(logs, list), append(of, n.id)
		}
		for i := range logs {
			for j := range i {
				if a, b, ok := matches(logs[i], logs[j]); !ok {
					k.c.w.failf("the logs of %s-%d on nodes %d and %d differ before a batch that both have: %+v, %+v",
						s.topic, s.key.index, of[i], of[j], a, b)
				}
			}
		}
	}
}

// matches checks the log matching property: if two logs have a batch with the same offset and
// leader epoch, they must be identical up to that batch. If they are not, it returns two batches
// that differ.
func matches(a, b []batchInfo) (x, y batchInfo, ok bool) {
	at := map[int64]int{}
	for j := range b {
		at[b[j].base] = j
	}
	for i := len(a) - 1; i >= 0; i-- {
		j, found := at[a[i].base]
		if !found || a[i].epoch != b[j].epoch {
			continue
		}
		for i >= 0 && j >= 0 {
			if a[i] != b[j] {
				return a[i], b[j], false
			}
			i, j = i-1, j-1
		}
		return x, y, true
	}
	return x, y, true
}

// batches reads the batches that hold offsets in [from, to).
func batches(l *log.Log, from, to int64) ([]batchInfo, error) {
	var list []batchInfo
	for from < to {
		s, err := l.Read(from, to, 1<<20, true)
		if err != nil {
			return nil, err
		}
		if s.Len() == 0 {
			return list, nil
		}
		raw, err := s.Bytes()
		s.Close()
		if err != nil {
			return nil, err
		}
		for len(raw) > 0 {
			b, rest, err := record.Next(raw)
			if err != nil {
				return nil, err
			}
			list = append(list, infoOf(b))
			from, raw = b.NextOffset(), rest
		}
	}
	return list, nil
}

func infoOf(b record.Batch) batchInfo {
	return batchInfo{b.BaseOffset(), b.LastOffset(), b.LeaderEpoch(), b.CRC(), b.ProducerID(), b.BaseSequence()}
}

// final runs the last checks, after the cluster has had time to recover from all faults.
func (k *checker) final() {
	k.prefixes()
	for _, s := range k.order {
		k.finalPartition(s)
		if k.c.w.err != nil {
			return
		}
	}
}

func (k *checker) finalPartition(s *partitionState) {
	w := k.c.w
	mp := k.image.TopicByID(s.key.topic).Partitions[s.key.index]
	if mp.Leader < 1 || len(mp.ISR) != len(mp.Replicas) {
		for _, id := range mp.Replicas {
			part, err := k.c.nodes[id-1].proc.repl.PartitionByID(s.key.topic, s.key.index)
			if err != nil || part.Log() == nil {
				w.tracef("node %d: %v, no log", id, err)
				continue
			}
			leader, epoch := part.Leader()
			w.tracef("node %d: leader %d, epoch %d, log %d to %d, high watermark %d, ISR %v",
				id, leader, epoch, part.Log().StartOffset(), part.Log().EndOffset(), part.Log().HighWatermark(), part.ISR())
		}
		w.failf("%s-%d has not recovered: %+v", s.topic, s.key.index, mp)
		return
	}
	for _, id := range mp.Replicas {
		part, err := k.c.nodes[id-1].proc.repl.PartitionByID(s.key.topic, s.key.index)
		if err != nil {
			w.failf("node %d has no replica of %s-%d: %v", id, s.topic, s.key.index, err)
			return
		}
		l := part.Log()
		if l.EndOffset() != s.end() || l.HighWatermark() != s.end() {
			w.failf("%s-%d is committed up to %d; node %d has it up to %d, high watermark %d",
				s.topic, s.key.index, s.end(), id, l.EndOffset(), l.HighWatermark())
			return
		}
	}
	for _, id := range mp.Replicas {
		p := k.c.nodes[id-1].proc
		l := p.dirs.Get(s.topic, s.key.index)
		list, err := batches(l, l.StartOffset(), s.end())
		if err != nil {
			w.failf("node %d: %v", id, err)
			return
		}
		k.same(p, s, list, l.StartOffset())
	}
	for _, a := range s.acked {
		if b, ok := s.find(a.base); !ok || b.crc != a.crc || b.base != a.base {
			w.failf("%s-%d: what was acknowledged is gone: %+v", s.topic, s.key.index, a)
			return
		}
	}
	if s.deleted > 0 {
		// A replica that started after the deleted records has no state for producers that wrote
		// only before that point. Like Apache Kafka, it accepts a duplicate, or a batch after a
		// gap, as such a producer's first batch.
		return
	}
	next := map[int64]int32{}
	for _, b := range s.committed {
		if b.producer < 0 {
			continue
		}
		if b.sequence != next[b.producer] {
			w.failf("%s-%d: producer %d has sequence %d at offset %d, expected %d",
				s.topic, s.key.index, b.producer, b.sequence, b.base, next[b.producer])
			return
		}
		next[b.producer] = b.sequence + int32(b.last-b.base) + 1
	}
}

// read checks what a consumer was given.
func (k *checker) read(s *partitionState, raw []byte, from int64) (next int64) {
	for len(raw) > 0 {
		b, rest, err := record.Next(raw)
		if err != nil {
			k.c.w.failf("a consumer of %s-%d got at %d: %v", s.topic, s.key.index, from, err)
			return from
		}
		got := infoOf(b)
		if want, ok := s.find(from); !ok || want != got {
			k.c.w.failf("a consumer of %s-%d got %+v at %d, committed is %+v", s.topic, s.key.index, got, from, want)
			return from
		}
		from, raw = b.NextOffset(), rest
	}
	return from
}
