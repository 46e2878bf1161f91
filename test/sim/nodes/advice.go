package nodes

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
)

// These patterns match the commands and settings that nodes recommend in their logs. The operator
// takes such a step only after a node has recommended it.
var (
	adviceToRecover     = regexp.MustCompile(`gregor recover --config`)
	adviceToAccept      = regexp.MustCompile(`EXIT .*gregor recover --config`)
	adviceToGiveUp      = regexp.MustCompile(`gregor recover --bootstrap-server`)
	adviceToRestart     = regexp.MustCompile(`if the newest directories of the controllers are back, restart this node`)
	adviceOnStrays      = regexp.MustCompile(`add --with-stray-logs`)
	adviceOnMetadataDir = regexp.MustCompile(`EXIT .*metadata\.log\.dir=(/[\w/]+)`)
)

// awaitAdvice waits until a node logs a line that matches the advice pattern, and returns the
// submatches. The since argument is the position in the history at which the search starts. If the
// needless callback succeeds first, no advice is needed, and the result is nil.
func (w *world) awaitAdvice(advice *regexp.Regexp, since int, needless func() error) (groups []string) {
	w.await(fmt.Sprintf("the cluster does not serve, and no node advises %q", advice), func() error {
		err := needless()
		if err == nil {
			return nil
		}
		_, groups = w.history.find(since, advice)
		if groups != nil {
			return nil
		}
		return err
	})
	return groups
}

// awaitRefusal waits until a node has either started, or refused to start and printed the advice.
func (w *world) awaitRefusal(m *machine, advice *regexp.Regexp) (groups []string) {
	return w.awaitAdvice(advice, m.process.firstLine, func() error {
		if !m.hasStarted() {
			return fmt.Errorf("%v has not started", m)
		}
		return nil
	})
}

// nameMetadataDir sets metadata.log.dir if a node refuses to start and advises that.
func (w *world) nameMetadataDir(m *machine) {
	if groups := w.awaitRefusal(m, adviceOnMetadataDir); groups != nil {
		w.stop(m)
		w.edit(m, func() { m.settings["metadata.log.dir"] = groups[1] })
	}
	w.forgive()
	w.start(m)
}

// acceptOlderCopy runs gregor recover on a node that refuses to start with an older copy of its
// directories.
func (w *world) acceptOlderCopy(m *machine) {
	if w.awaitRefusal(m, adviceToAccept) != nil {
		w.stop(m)
		w.logf("run gregor recover on %v", m)
		if err := w.tryToRecover(m, nil, 0); err != nil {
			w.fail("gregor recover does not accept the older copy: %v", err)
		}
	}
	w.forgive()
	w.start(m)
}

// restartBrokersIfAdvised restarts the brokers if a log message recommends it. That happens when
// brokers have contacted controllers with a different metadata log, and cannot detect that the
// original controllers are back.
func (w *world) restartBrokersIfAdvised(since int) {
	if w.awaitAdvice(adviceToRestart, since, w.nodesAgree) != nil {
		w.stop(w.brokers()...)
		w.startInAnyOrder()
	}
}

// nodesKeepAgreeing checks twice that all nodes follow the same metadata log. The pause in between
// gives a leader time to notice that it has lost its majority.
func (w *world) nodesKeepAgreeing() error {
	if err := w.nodesAgree(); err != nil {
		return err
	}
	w.pause(2 * sessionTimeout)
	return w.nodesAgree()
}

// recoverMetadata waits until a node's log recommends `gregor recover`. It then stops all nodes,
// and runs that command on m with the metadata exported from the other nodes. It skips the command
// if the nodes converge on one metadata log by themselves.
func (w *world) recoverMetadata(m *machine, since int) {
	if w.awaitAdvice(adviceToRecover, since, w.nodesKeepAgreeing) != nil {
		w.stop(w.nodes()...)
		w.runRecover(m, w.exportTo(m))
		w.dynamic = !w.onZooKeeper()
	}
	for _, m := range w.machines {
		m.foreign.Store(false)
	}
	w.forgive()
	if w.oneIn(2) {
		w.start(m)
	}
	w.startInAnyOrder()
}

// giveUp acts as an operator who accepts the data loss of the given partitions, so that they can
// serve again. It does so only if they stay leaderless and a node's log recommends it.
func (w *world) giveUp(lost []partitionName) {
	if len(lost) == 0 {
		return
	}
	// First give the cluster time to recover by itself through a leader election.
	if w.within(failoverLimit, w.inService) == nil {
		return
	}
	since := w.history.end()
	for _, m := range w.nodes() {
		since = min(since, m.process.firstLine)
	}
	if w.awaitAdvice(adviceToGiveUp, since, w.inService) == nil {
		return
	}
	for _, m := range w.machines {
		w.awaitStart(m)
	}
	w.await("partitions cannot be given up", func() error {
		v, err := w.anyView()
		if err != nil {
			return err
		}
		var errs []error
		for _, name := range lost {
			if _, _, err := v.leader(name); err != nil && slices.Contains(w.ledger.partitions(), name) {
				errs = append(errs, err, w.runElection(name))
			}
		}
		return errors.Join(errs...)
	})
}
