package zk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/zk/zkdata"

	gozk "github.com/go-zookeeper/zk"
)

// Rebuilder reads and replaces the metadata log while no broker runs, for `gregor recover` and
// `gregor migrate to-controllers`.
type Rebuilder struct{ c *Client }

// OpenRebuilder connects to ZooKeeper and creates nothing there. The caller must call Close.
func OpenRebuilder(ctx context.Context, o Options) (*Rebuilder, error) {
	c, err := connect(ctx, o, func(*Client, context.Context) error { return nil })
	if err != nil {
		return nil, err
	}
	return &Rebuilder{c}, nil
}

// Close ends the session.
func (r *Rebuilder) Close() { r.c.Close() }

// Stored describes the state of a cluster in ZooKeeper, apart from the records of the metadata log.
type Stored struct {
	ClusterID string   // "" if there is none
	Running   []string // the ids of the registered brokers and of the controller
	// Apache is true if the cluster belongs to Apache Kafka, or its migration to gregor is
	// unfinished.
	Apache bool
	End    int64
	Epoch  int32
	// Damage describes the data that could not be read.
	Damage []string
	// Move is the state of the migration to KRaft (`gregor migrate to-controllers`). If it is
	// non-nil, brokers must not use the metadata log in ZooKeeper.
	Move *Move

	head head
	// headZxid is the zxid of the last write to /gregor/head, or 0 if that znode does not exist.
	headZxid    int64
	headVersion int32
}

// Read reads as much of the metadata log in ZooKeeper as is intact. It calls the load function with
// the snapshot, and then the commit function with each later batch.
func (r *Rebuilder) Read(ctx context.Context, load func(journal.Snapshot) error, commit func(journal.Batch)) (Stored, error) {
	s, err := r.c.live(ctx)
	if err != nil {
		return Stored{}, err
	}
	st, err := r.look(ctx, s)
	if err != nil || st.head.Version == 0 {
		return st, err
	}
	reader := &Engine{c: r.c, ctx: ctx, log: r.c.log, handler: storedHandler{load: load, commit: commit}}
	missed, err := reader.deliver(s, st.head)
	switch {
	case errors.Is(err, journal.ErrCorrupt) || errors.Is(err, errHandler):
		st.Damage = append(st.Damage, err.Error())
	case err != nil:
		return st, err
	case missed:
		return st, ErrChanged
	}
	return st, nil
}

// ErrChanged is returned if a broker is running, or if the metadata in ZooKeeper has changed since
// [Rebuilder.Read].
var ErrChanged = errors.New("the metadata in ZooKeeper has changed since it was read; stop all brokers, and run the command again")

// look reads the state of the cluster, without the records of the log.
func (r *Rebuilder) look(ctx context.Context, s *session) (st Stored, err error) {
	found := map[string]znode{}
	for _, p := range []string{clusterIDPath, controllerPath, controllerEpochPath, ownPath, headPath} {
		n, err := s.get(ctx, p)
		if err == nil {
			found[p] = n
		} else if !errors.Is(err, gozk.ErrNoNode) {
			return st, fmt.Errorf("znode %s: %w", r.c.path(p), err)
		}
	}
	if st.Running, err = s.list(ctx, brokerIDsPath); err != nil {
		return st, err
	}
	if n, ok := found[controllerPath]; ok && n.stat.EphemeralOwner != 0 {
		st.Running = append(st.Running, strconv.Itoa(int(zkdata.ParseController(n.data))))
	}
	slices.Sort(st.Running)
	st.Running = slices.Compact(st.Running)
	if n, ok := found[clusterIDPath]; ok {
		if st.ClusterID, err = zkdata.ParseClusterID(n.data); err != nil {
			st.Damage = append(st.Damage, err.Error())
		}
	}
	if epoch, err := strconv.ParseInt(string(found[controllerEpochPath].data), 10, 32); err == nil {
		st.Epoch = int32(epoch)
	}
	own, hasOwn := found[ownPath]
	st.Apache = hasOwn && phaseOf(own.data) != PhaseDone || !hasOwn && st.Epoch > 0
	if n, ok := found[headPath]; ok {
		st.headZxid = n.stat.Mzxid
		st.headVersion = n.stat.Version
		h, err := decodeHead(n.data)
		switch {
		case err != nil && h.Version > layoutVersion:
			return st, err
		case err != nil:
			st.Damage = append(st.Damage, err.Error())
		default:
			st.head, st.End, st.Epoch = h, h.EndOffset, max(st.Epoch, h.Epoch)
			st.Move = h.Move
		}
	}
	return st, nil
}

// storedHandler adapts the callbacks of Rebuilder.Read to journal.Handler. Only Load and Commit are
// ever called.
type storedHandler struct {
	journal.Handler
	load   func(journal.Snapshot) error
	commit func(journal.Batch)
}

func (h storedHandler) Load(s journal.Snapshot) error { return h.load(s) }

func (h storedHandler) Commit(batches []journal.Batch) error {
	for _, b := range batches {
		h.commit(b)
	}
	return nil
}

// Rebuilt is a metadata log that `gregor recover` has made.
type Rebuilt struct {
	ClusterID string
	// Snapshot must have a higher offset and epoch than any record of the old log.
	Snapshot journal.Snapshot
	// GeneratedIDs is how many broker ids the cluster has generated so far. The rebuilt cluster
	// must not hand out these ids again.
	GeneratedIDs int32
}

// Replace replaces the whole metadata log with a snapshot. It takes the result of an earlier
// [Rebuilder.Read], and returns [ErrChanged] if the log has changed since.
//
// The replacement takes effect in one ZooKeeper transaction, which writes the controller epoch, the
// cluster id, and /gregor/head, the pointer to the snapshot. The controller deletes the old znodes
// after its next snapshot.
func (r *Rebuilder) Replace(ctx context.Context, before Stored, next Rebuilt) error {
	s, err := r.c.live(ctx)
	if err != nil {
		return err
	}
	f, err := r.prepareReplace(ctx, s, next.GeneratedIDs)
	if err != nil {
		return err
	}
	// Check that no controller has been elected since Read. An election after this check is
	// detected too: it changes the version of /controller_epoch, so the final ZooKeeper transaction
	// fails.
	now, err := r.look(ctx, s)
	if err != nil {
		return err
	}
	if len(now.Running) > 0 || now.headZxid != before.headZxid || now.ClusterID != before.ClusterID {
		return ErrChanged
	}
	h, err := f.writeWholeLog(ctx, now.head, next.Snapshot)
	if err != nil {
		return err
	}
	// A znode with a wrong ACL must not prevent the rebuild, so ignore such errors (isStuck).
	if err := f.startEmptyBaselines(ctx, &h, now.ClusterID == next.ClusterID); err != nil && !isStuck(err) {
		return fmt.Errorf("znode %s: %w", s.c.path(baselinesPath), err)
	}
	o := ops{s.set(controllerEpochPath, strconv.AppendInt(nil, int64(h.Epoch), 10), f.epochVersion)}
	for _, n := range []struct {
		path string
		data []byte
	}{{headPath, h.encode()}, {clusterIDPath, zkdata.ClusterIDJSON(next.ClusterID)}} {
		stat, err := s.exists(ctx, n.path)
		switch {
		case err != nil:
			return err
		case stat == nil:
			o = append(o, s.create(n.path, n.data, 0))
		case n.path == headPath || now.ClusterID != next.ClusterID:
			o = append(o, s.set(n.path, n.data, stat.Version))
		}
	}
	_, err = s.try(ctx, o)
	switch {
	case errors.Is(lostIfRefused(err), errLeadershipLost):
		return ErrChanged
	case err != nil && !answered(err):
		return fmt.Errorf("ZooKeeper did not confirm the last step, so it has the old metadata or the new: %w", err)
	}
	return err
}

// writeWholeLog writes a snapshot to ZooKeeper in chunks. It returns new content for /gregor/head,
// which describes a metadata log that consists only of that snapshot. Nothing takes effect until
// the caller writes that znode.
func (f *fence) writeWholeLog(ctx context.Context, old head, snap journal.Snapshot) (head, error) {
	end := snap.LastOffset + 1
	ref := &snapshotRef{
		Name:        fmt.Sprintf("%019d-%010d-%s", end, snap.Epoch, randomID()),
		LastOffset:  snap.LastOffset,
		Epoch:       snap.Epoch,
		TimestampMs: snap.TimestampMs,
	}
	if err := f.writeChunks(ctx, ref, snap); err != nil {
		return head{}, fmt.Errorf("znode %s: %w", f.s.c.path(snapshotPath(ref.Name)), err)
	}
	// The znodes of the log are numbered, and the new numbers must be above all old ones. old.Last
	// is the highest old number, but it is unknown if /gregor/head is lost. So start no lower than
	// the log's end offset.
	last := max(end, old.Last)
	return head{
		Epoch:          snap.Epoch,
		Leader:         -1,
		First:          last + 1,
		Last:           last,
		EndOffset:      end,
		Snapshot:       ref,
		BaselinesSince: old.BaselinesSince,
	}, nil
}

// prepareReplace creates the missing parent znodes. It returns a handle for further writes to
// ZooKeeper, which fail if a controller is elected in the meantime.
func (r *Rebuilder) prepareReplace(ctx context.Context, s *session, generatedIDs int32) (*fence, error) {
	data := map[string][]byte{ownPath: aboutJSON(PhaseDone), controllerEpochPath: []byte("0")}
	paths := []string{ownPath, logPath, snapshotsPath, processesPath, "/cluster", seqIDPath, controllerEpochPath}
	if r.c.chroot != "" {
		paths = slices.Insert(paths, 0, "/")
	}
	for _, p := range paths {
		if err := s.ensure(ctx, p, data[p]); err != nil {
			return nil, fmt.Errorf("znode %s: %w", r.c.path(p), err)
		}
	}
	// The version of seqIDPath counts the generated broker ids, so write the znode until its
	// version is high enough.
	for {
		stat, err := s.exists(ctx, seqIDPath)
		if err == nil && stat != nil && stat.Version >= generatedIDs {
			break
		}
		if err == nil {
			_, err = s.try(ctx, ops{s.set(seqIDPath, nil, anyVersion)})
		}
		if err != nil {
			return nil, fmt.Errorf("znode %s: %w", r.c.path(seqIDPath), err)
		}
	}
	n, err := s.get(ctx, controllerEpochPath)
	if err != nil {
		return nil, fmt.Errorf("znode %s: %w", r.c.path(controllerEpochPath), err)
	}
	return &fence{s: s, epochVersion: n.stat.Version}, nil
}
