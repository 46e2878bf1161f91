package node

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Close stops the node. It moves its leaderships to other brokers, stops accepting requests, answers the pending
// ones, and closes its directories cleanly. It may take a little longer than ctx allows, and with a hung disk
// up to log.dir.hang.timeout.ms longer.
func (n *Node) Close(ctx context.Context) error {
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
	defer s.do(n.audit.Close) // last: the console and the controller record events until they are closed
	n.monitoring.Drain()
	s.do(n.registry.Close)
	s.within(n.audit.Stopping)
	defer s.do(n.monitoring.Close)
	n.member.StopAsking()
	n.listeners.StopFollowing()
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
	s.do(n.member.LeaveDirs, n.storage.setAside.close)
	errs = append(errs, n.storage.keepMetadataLocked(journalClosed), n.storage.close())
	n.plane.Leave()
	return errors.Join(errs...)
}

// keepMetadataLocked returns an error if the stop has left the metadata log open. Its directory then stays locked until the log is
// closed, so that a node which the same program starts next does not share the files.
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
			_ = lock.Close() // nobody is left to be told
		}()
	}
	return errors.New("the metadata log is not closed, because a disk does not answer; the next start recovers the log")
}

// closeBroker stops the parts that serve clients, as far as they were started.
func (n *Node) closeBroker(s *stopper) error {
	b := &n.broker
	if b.server == nil { // the parts are created together
		s.within(n.plane.BrokerStopping)
		n.listeners.CloseBroker()
		return nil
	}
	s.do(b.balancer.Close)
	s.do(n.tiering.stopWriting)
	// Other brokers take over while this node still serves clients. A single node has no other, so it answers its
	// clients first.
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
	s.do(b.shares.close, b.replicas.Close, b.groups.Close, b.transactions.Close)
	return err
}

// failure is the first reason why the node cannot continue.
type failure struct {
	once sync.Once
	done chan struct{} // closed when err is set
	err  error
}

// Failed returns a channel that is closed when the node cannot continue, for example because its disk failed. Err
// then returns the reason, and the caller must call Close.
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
