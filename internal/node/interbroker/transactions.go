package interbroker

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/config"
	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/node/settings"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Transactions connects the transaction coordinator of this broker with other brokers. It sends
// markers to partition leaders, and asks other coordinators about transactions whose records arrive
// here.
type Transactions struct {
	*txn.Service
	nodeID int32
	live   *config.Live
	broker func() LocalBroker
	image  atomic.Pointer[metadata.Image]
	trash  *trashEnds
	logger *slog.Logger

	// Each kind of request has its own connections. A verification may wait for markers, so markers
	// must never wait behind verifications, not even at the limit of a connection's pending
	// requests. Apache Kafka answers in order, and may be slow to answer an inquiry.
	markers, verifications, inquiries *peer.Links
	batches                           *verifyBatches

	// calls tracks the goroutines that verify transactions or serve this broker's requests to
	// itself. That work is started by event loops, which must not block.
	calls  sync.WaitGroup
	mu     sync.Mutex
	closed bool
}

// LocalBroker serves the requests that this broker sends to itself.
type LocalBroker interface {
	NextProducerID(ctx context.Context, done func(int64, error))
	WriteTxnMarkers(req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse))
	AddPartitionsToTxn(req *kmsg.AddPartitionsToTxnRequest, done func(*kmsg.AddPartitionsToTxnResponse))
}

// TransactionsOptions are the arguments of NewTransactions.
type TransactionsOptions struct {
	NodeID int32
	Live   *config.Live
	Image  *metadata.Image
	Links  func(purpose string) *peer.Links // returns new Links, which Close closes
	// Broker returns the local broker, which need not exist yet when these options are set. The
	// function is first called when the transaction coordinator leads a partition, or when a
	// producer's records arrive.
	Broker func() LocalBroker
	// TellTrash tells the active controller how transactions that wrote to deleted topics have
	// ended. It must not block.
	TellTrash func(news logreport.TrashNews, done func(error))
	WallClock func() time.Time
	Logger    *slog.Logger
}

// NewTransactions starts the transaction coordinator.
func NewTransactions(o TransactionsOptions) *Transactions {
	t := &Transactions{nodeID: o.NodeID, live: o.Live, broker: o.Broker, logger: o.Logger}
	t.markers = o.Links("transactions") // audit logs recognize a coordinator by this client id
	t.verifications = o.Links("verifications")
	t.inquiries = o.Links("inquiries")
	t.batches = newVerifyBatches(t.verifications)
	t.image.Store(o.Image)
	t.trash = newTrashEnds(o.NodeID, o.Image, func(news logreport.TrashNews, done func(error)) {
		t.goCall(func() { o.TellTrash(news, done) })
	})
	t.Service = txn.NewService(txn.Options{
		Config:     settings.TransactionCoordinator(o.Live, t.image.Load),
		ProducerID: func(done func(int64, error)) { o.Broker().NextProducerID(context.Background(), done) },
		Cluster:    t,
		Trash:      t.trash,
		Stint:      t.presentStint,
		WallClock:  o.WallClock,
		Logger:     o.Logger,
	})
	return t
}

// Publish implements metadata.Publisher. It must be called with each new image before the
// transaction coordinator is told of that image's leader changes.
func (t *Transactions) Publish(delta *metadata.Delta, image *metadata.Image) {
	// Update t.trash, the index of deleted topics, before t.image. Otherwise the coordinator could
	// briefly find a deleted topic in neither of them. It would then complete a transaction without
	// storing the commit or abort for that topic.
	t.trash.publish(delta, image)
	t.image.Store(image)
	n := 0
	if topic := image.Topic(ident.TransactionsTopic); topic != nil {
		n = len(topic.Partitions)
	}
	t.SetPartitions(int32(n))
}

// MarkersPublisher returns a publisher that, after each change of the metadata, retries the markers
// that are waiting for a partition leader.
func (t *Transactions) MarkersPublisher() metadata.Publisher { return markersPublisher{t} }

type markersPublisher struct{ *Transactions }

func (p markersPublisher) Publish(*metadata.Delta, *metadata.Image) { p.LeadersChanged() }

// Close stops the coordinator and closes the connections.
func (t *Transactions) Close() {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.Service.Close()
	t.markers.Close()
	t.verifications.Close()
	t.inquiries.Close()
	t.calls.Wait()
}

// goCall runs f in a new goroutine. It returns false if the node is closing.
func (t *Transactions) goCall(f func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false
	}
	t.calls.Go(f)
	return true
}

// Leader implements txn.Cluster.
func (t *Transactions) Leader(p ident.TopicPartition) (broker int32, exists bool) {
	partition := t.image.Load().Partition(p.Topic, p.Partition)
	if partition == nil {
		return metadata.NoLeader, false
	}
	return partition.Leader, true
}

// HandlesManyAtOnce implements txn.Cluster. Every release of gregor does, but the oldest ones are
// not recognized. A wrong result only costs time.
func (t *Transactions) HandlesManyAtOnce(id int32) bool {
	b := t.image.Load().Broker(id)
	return id == t.nodeID || b != nil && metadata.HasTrash(b.Features)
}

// WriteMarkers implements txn.Cluster.
func (t *Transactions) WriteMarkers(id int32, req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse, error)) {
	if id != t.nodeID {
		askOver(t.markers, id, req, done)
		return
	}
	if !t.goCall(func() {
		t.broker().WriteTxnMarkers(req, func(resp *kmsg.WriteTxnMarkersResponse) { done(resp, nil) })
	}) {
		done(nil, peer.ErrClosed)
	}
}
