package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"gregor/internal/clock"
	"gregor/internal/health"
	"gregor/internal/logging"
	"gregor/internal/objstore"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
)

const (
	// shortestInterval is the time between two objects at least, however often topics change.
	shortestInterval = time.Second
	lookTimeout      = 20 * time.Second
	writeTimeout     = 5 * time.Minute
)

// Options are what a Writer needs.
type Options struct {
	Bucket   *layout.Bucket
	Broker   int32
	Interval time.Duration
	Cluster  func() owner.Cluster
	Allow    func(ctx context.Context) error // [owner.Guard.Allow]
	Look     func(ctx context.Context) *Sight

	Log   *slog.Logger // may be nil
	Board *health.Board
}

// Writer writes the object of one broker.
type Writer struct {
	o     Options
	store objstore.Store
	wake  chan struct{}

	// Only Run uses these.
	last          *File
	lastKey       string
	logged        time.Time
	schemas       SchemasCopy // the last that this process has uploaded
	hasOldSchemas bool        // the store may have copies besides that of last
}

// NewWriter returns a Writer. It starts nothing.
func NewWriter(o Options) *Writer {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return &Writer{o: o, store: o.Bucket.Store(), wake: make(chan struct{}, 1)}
}

// Wake asks for the next object before the interval has passed, because a topic has changed. It does not block.
func (w *Writer) Wake() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Run writes at each interval until ctx ends. It also writes if nothing has changed, because a restore tells by the time of the
// object whether the cluster still runs.
func (w *Writer) Run(ctx context.Context) {
	pause := shortestInterval
	for {
		due := time.Now().Add(w.o.Interval)
		err := w.write(ctx)
		if ctx.Err() != nil {
			return
		}
		w.report(err)
		// The first object does not wait for the interval: the cluster may become the owner at any moment.
		if w.last == nil {
			due = time.Now().Add(min(pause, w.o.Interval))
			pause = min(2*pause, w.o.Interval)
		}
		if !clock.Sleep(ctx, min(shortestInterval, w.o.Interval)) {
			return
		}
		timer := time.NewTimer(time.Until(due))
		select {
		case <-timer.C:
		case <-w.wake:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

func (w *Writer) report(err error) {
	if owner.IsRefusal(err) {
		err = nil // the guard reports that
	}
	w.o.Board.Track(health.RemoteBackupFailing, "", err)
}

func (w *Writer) write(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	err := w.o.Allow(ctx)
	if err != nil {
		return err
	}
	key := w.o.Cluster().Key(w.o.Bucket.Prefix(), fileName(w.o.Broker))
	err = w.readLast(ctx, key)
	if err != nil {
		return err
	}

	lookCtx, stopLooking := context.WithTimeout(ctx, min(lookTimeout, max(w.o.Interval/3, time.Second)))
	sight := w.o.Look(lookCtx)
	stopLooking()
	sight.IntervalMs = w.o.Interval.Milliseconds()
	unsavedSchemas := w.saveSchemas(ctx, sight)
	// The new object counts as the last one even if the write fails: it may have been stored, and it lacks nothing of the old one.
	w.last = next(w.last, sight)
	content, err := w.last.Encode()
	if err != nil {
		return err
	}

	err = w.o.Allow(ctx)
	if err != nil {
		return err
	}
	err = w.store.Put(ctx, key, bytes.NewReader(content), int64(len(content)))
	if err != nil {
		err = fmt.Errorf("writing %s in %s: %w", key, w.store, err)
		w.logFailure(ctx, err)
		return err
	}
	undeleted := w.deleteOldSchemas(ctx)
	return cmp.Or(unsavedSchemas, sight.Lacks, undeleted)
}

func (w *Writer) logFailure(ctx context.Context, err error) {
	if errors.Is(ctx.Err(), context.Canceled) || !w.logged.IsZero() && time.Since(w.logged) < logging.LimitInterval {
		return
	}
	w.logged = time.Now()
	w.o.Log.Warn("cannot save topic settings and committed offsets in the remote store, so a restore would use older ones", "error", err)
}

// readLast reads what an earlier process of this broker has written.
func (w *Writer) readLast(ctx context.Context, key string) error {
	if w.lastKey == key {
		return nil
	}
	last, err := read(ctx, w.store, key)
	if errors.Is(err, objstore.ErrNotFound) || errors.Is(err, ErrUnreadable) {
		last = &File{}
	} else if err != nil {
		return err
	}
	w.last = last
	w.lastKey = key
	w.schemas = SchemasCopy{}
	return nil
}
