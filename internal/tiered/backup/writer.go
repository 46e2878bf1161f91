package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/base/wake"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
)

const (
	// shortestInterval is the minimum time between two backups, however often topics change.
	shortestInterval = time.Second
	probeTimeout     = 20 * time.Second
	writeTimeout     = 5 * time.Minute
	// lastTimeout is how long a store that does not answer delays the stop of a broker.
	lastTimeout = 5 * time.Second
)

// Options configure a Writer.
type Options struct {
	Bucket   *layout.Bucket
	Broker   int32
	Interval time.Duration
	Cluster  func() owner.Cluster
	Allow    func(ctx context.Context) error // checks that this cluster may write; see [owner.Guard.Allow]
	Observe  func(ctx context.Context) *Observation

	Log   *slog.Logger // may be nil
	Board *health.Board
}

// Writer periodically writes the backup of one broker.
type Writer struct {
	o       Options
	store   objstore.Store
	wake    chan struct{}
	started time.Time

	// The remaining fields are used only by Run, and then by WriteLast.
	written
	logged time.Time
}

// NewWriter returns a Writer. It starts nothing.
func NewWriter(o Options) *Writer {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return &Writer{o: o, store: o.Bucket.Store(), wake: make(chan struct{}, 1), started: time.Now().UTC()}
}

// Wake requests a backup before the interval has elapsed, for example after a topic has changed. It
// does not block.
func (w *Writer) Wake() { wake.Up(w.wake) }

// Run writes the backup at each interval until ctx ends. It writes even if nothing has changed,
// because a restore uses the file's time to decide whether the cluster is still running.
func (w *Writer) Run(ctx context.Context) {
	pauses := backoff.Backoff{First: shortestInterval, Max: w.o.Interval}
	for {
		due := time.Now().Add(w.o.Interval)
		err := w.write(ctx)
		if ctx.Err() != nil {
			return
		}
		w.report(err)
		// Backups fail until this cluster has become the owner of its key prefix in the remote
		// store. Retry early until then, so that the first backup is not delayed by a whole
		// interval.
		if w.last == nil {
			due = time.Now().Add(pauses.Next())
		}
		if !clock.Sleep(ctx, min(shortestInterval, w.o.Interval)) {
			return
		}
		select {
		case <-time.After(time.Until(due)):
		case <-w.wake:
		case <-ctx.Done():
		}
	}
}

// WriteLast writes the backup of a broker that stops, so that a planned move to another cluster
// loses no offsets and no schemas. Run must have returned.
func (w *Writer) WriteLast(ctx context.Context) {
	ctx, cancel := context.WithTimeout(objstore.ShortLived(ctx), lastTimeout)
	defer cancel()
	// A group that cannot be read must leave time to save the rest.
	lacks, err := w.save(ctx, lastTimeout/3)
	err = cmp.Or(err, lacks)
	if err != nil && !owner.IsRefusal(err) {
		w.logFailure(ctx, err)
	}
}

func (w *Writer) report(err error) {
	if owner.IsRefusal(err) {
		err = nil // owner.Guard reports ownership problems itself
	}
	w.o.Board.Track(health.RemoteBackupFailing, "", err)
}

func (w *Writer) write(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(objstore.ShortLived(ctx), writeTimeout)
	defer cancel()
	lacks, err := w.save(ctx, min(probeTimeout, max(w.o.Interval/3, time.Second)))
	if err != nil {
		return err
	}
	return cmp.Or(lacks, w.thin(ctx))
}

// save stores the present state. The first result says which part of it could not be read.
func (w *Writer) save(ctx context.Context, observeTimeout time.Duration) (lacks, err error) {
	err = w.o.Allow(ctx)
	if err != nil {
		return nil, err
	}
	key := w.o.Cluster().Key(w.o.Bucket.Prefix(), fileName(w.o.Broker))
	err = w.resume(ctx, key)
	if err != nil {
		return nil, err
	}

	observeCtx, stopObserving := context.WithTimeout(ctx, observeTimeout)
	observed := w.o.Observe(observeCtx)
	stopObserving()
	observed.IntervalMs = w.o.Interval.Milliseconds()
	// If the cluster has lost data, record the loss in the remote store before writing the new
	// backup file. A loss is detected by comparing the cluster with the latest backup files. If
	// this broker overwrote its file first and then crashed, the loss might never be detected
	// again.
	err = w.recordLoss(ctx, observed)
	if err != nil {
		return nil, err
	}
	unsavedSchemas := w.saveSchemas(ctx, observed)
	// Treat the new backup as the latest one even if writing it fails below, because the store may
	// have accepted a write that returned an error. Discarding the previous w.last is safe, because
	// the new backup includes all of its entries that are still needed.
	w.last = next(w.last, observed)
	// Each backup is stored twice: as an immutable object (a generation), and in an object that the
	// next backup overwrites. Write the immutable object first, so that readers can always fall
	// back to it.
	err = w.addGeneration(ctx)
	if err != nil {
		return nil, err
	}
	content, err := w.last.Encode()
	if err != nil {
		return nil, err
	}
	return cmp.Or(unsavedSchemas, observed.ReadErr), w.put(ctx, key, content)
}

func (w *Writer) put(ctx context.Context, key string, content []byte) error {
	err := w.o.Allow(ctx)
	if err != nil {
		return err
	}
	err = w.store.Put(ctx, key, bytes.NewReader(content), int64(len(content)))
	if err != nil {
		err = fmt.Errorf("writing %s in %s: %w", key, w.store, err)
		w.logFailure(ctx, err)
	}
	return err
}

func (w *Writer) delete(ctx context.Context, keys []string) error {
	if len(keys) == 0 {
		return nil
	}
	err := w.o.Allow(ctx)
	if err == nil {
		err = w.store.Delete(ctx, keys...)
	}
	if err != nil {
		return fmt.Errorf("deleting old generations of the backup in %s: %w", w.store, err)
	}
	return nil
}

func (w *Writer) logFailure(ctx context.Context, err error) {
	if errors.Is(ctx.Err(), context.Canceled) || !w.logged.IsZero() && time.Since(w.logged) < logging.LimitInterval {
		return
	}
	w.logged = time.Now()
	w.o.Log.Warn("cannot save topic settings and committed offsets in the remote store, so a restore would use older ones", "error", err)
}
