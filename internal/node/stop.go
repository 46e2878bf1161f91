package node

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Close stops the node. It moves its leaderships to other brokers, stops accepting requests,
// answers the pending ones, and closes its directories cleanly. It may take a little longer than
// ctx allows, and with a hung disk up to log.dir.hang.timeout.ms longer.
func (n *Node) Close(ctx context.Context) error {
	if n.endLimitedWaits != nil {
		defer n.endLimitedWaits()
	}
	n.closed.Do(func() {
		began := time.Now()
		n.closeErr = n.close(ctx)
		if n.closeErr != nil {
			n.log.Error("stopped", "error", n.closeErr.Error(), "took", time.Since(began).Round(time.Millisecond))
		} else if n.plane.Controller() != nil {
			n.log.Info("stopped", "took", time.Since(began).Round(time.Millisecond))
		}
	})
	return n.closeErr
}

func (n *Node) close(ctx context.Context) error {
	s := n.newStopper(ctx)
	defer s.close()
	// The audit log closes last, because the console and the controller record events until they
	// are closed.
	defer s.do(n.audit.Close)
	// Fail the readiness check, and finish the HTTP requests, before any part that they use is
	// closed.
	n.monitoring.Drain()
	s.do(n.registry.Close)
	s.within(n.audit.Stopping)
	defer s.do(n.monitoring.Close)
	n.member.StopAsking()
	n.listeners.StopFollowing()
	// The broker stops before the controller, because its controlled shutdown may need this node as
	// the active controller or as a voter. Tiered storage closes after the broker, whose fetches
	// read from it.
	errs := []error{n.closeBroker(s), s.try(func(context.Context) error { return n.tiering.close() }), s.try(n.plane.StopServing)}
	s.do(n.member.Close)
	n.listeners.CloseController()
	s.do(n.listeners.Wait)
	n.listeners.Logins.Close()
	journalClosed := make(chan struct{})
	errs = append(errs, s.try(func(context.Context) error {
		defer close(journalClosed)
		return n.plane.CloseJournal()
	}))
	n.dynamicConfig.Close()
	// LeaveDirs writes gregor-node.json for the last time. The metadata log must already be closed,
	// because the file records its last batch. The directories must still be locked, or this write
	// could overwrite the file of the next process.
	s.do(n.member.LeaveDirs, n.storage.setAside.close)
	// The log directories close after all their writers, because closing them writes the markers of
	// a clean shutdown. The next start trusts these markers, and skips the recovery.
	errs = append(errs, n.storage.keepMetadataLocked(journalClosed), n.storage.close())
	// In ZooKeeper mode, Leave ends the ZooKeeper session. Another process can then register with
	// this broker's id, so the logs must be closed first.
	n.plane.Leave()
	return errors.Join(errs...)
}

// keepMetadataLocked handles a metadata log that has not closed because its disk hangs. It keeps
// the metadata directory locked until the log does close, and returns an error. Without the lock,
// this process could start a new node on files that the old node still writes. If the log is
// closed, it does nothing.
func (s *storage) keepMetadataLocked(journalClosed <-chan struct{}) error {
	select {
	case <-journalClosed:
		return nil
	default:
	}
	if s.dirs != nil {
		s.dirs.KeepMetadataDirLocked(journalClosed)
	}
	if lock := s.metadata; lock != nil {
		s.metadata = nil
		go func() {
			<-journalClosed
			_ = lock.Close() // Close has returned, so there is no caller to report an error to.
		}()
	}
	return errors.New("the metadata log is not closed, because a disk does not answer; the next start recovers the log")
}

// closeBroker stops the parts that serve clients. It also works after a failed start.
func (n *Node) closeBroker(s *stopper) error {
	b := &n.broker
	s.do(n.backups.close)
	// startBroker creates all parts together, so without the server there is nothing else to close.
	if b.server == nil {
		s.within(n.plane.BrokerStopping)
		n.listeners.CloseBroker()
		return nil
	}
	s.do(b.balancer.Close, b.mirrors.close)
	s.within(n.tiering.stopWriting)
	// In a cluster, do the controlled shutdown before closing the server, so that other brokers
	// take over while this broker still serves clients. A single node has no successor, and a
	// controlled shutdown would only fail its pending requests. So a single node answers those
	// requests first.
	alone := n.member.Alone()
	if !alone && b.registration.Close(s.ctx) {
		s.within(b.replicas.AwaitLastReports)
	}
	s.within(n.plane.BrokerStopping)
	err := s.try(b.server.Close)
	n.listeners.CloseBroker()
	s.do(b.closeSchemas)
	s.within(n.audit.CloseTopic)
	if alone {
		b.registration.Close(s.ctx)
	}
	// The server is closed, so no new request can reach the replicas or the coordinators.
	s.do(b.shares.close, b.replicas.Close, b.groups.Close, b.transactions.Close)
	return err
}

// failure is the first reason why the node cannot continue.
type failure struct {
	once sync.Once
	done chan struct{} // closed when err is set
	err  error
}

// Failed returns a channel that is closed when the node cannot continue, for example because its
// disk failed. Err then returns the reason, and the caller must call Close.
func (n *Node) Failed() <-chan struct{} { return n.failure.done }

// Err returns why the node failed, or nil if it did not.
func (n *Node) Err() error {
	select {
	case <-n.failure.done:
		return n.failure.err
	default:
		return nil
	}
}

func (n *Node) fail(err error) {
	n.failure.once.Do(func() {
		n.log.Error("the node cannot continue and stops", "error", err.Error())
		n.failure.err = err
		close(n.failure.done)
	})
}
