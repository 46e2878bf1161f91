package nodes

import (
	"slices"
	"testing"
)

// ranExactly is like ranRebuilt, for a test that needs the deterministic runtime. On the usual
// runtime, a seed does not repeat the history in which it found its fault.
func ranExactly(t *testing.T) bool {
	if !*exact && !*runtimeIsExact {
		t.Skip("run make sim-failed")
	}
	return ranRebuilt(t)
}

// TestSeedsThatFailed replays seeds that have exposed rare bugs. Each comment describes the
// original failure. If the simulation's random choices change, a seed may no longer produce the
// same scenario.
func TestSeedsThatFailed(t *testing.T) {
	if ranExactly(t) {
		return
	}
	withoutMoves := Options{
		Mistakes: slices.DeleteFunc(namesOf(operatorMistakes), func(name string) bool { return slices.Contains(movingMistakes, name) }),
	}
	// A voter with a new disk could not be added to a quorum that was upgraded to kraft.version 1.
	checkSeed(t, 37, Options{Mistakes: []string{"replaced-disk"}, Layouts: []string{"combined", "controllers-and-brokers"}})
	// A transaction's offset reached the group coordinator just after its topic had entered the
	// trash. The restore then replaced it with the group's previous offset.
	checkSeed(t, 22103691952, Options{})
	// A coordinator's partition had only two replicas, and the leader's disk was completely full.
	// The controller did not move the leadership, so groups and transactions stalled.
	checkSeed(t, 7763, Options{})
	// Reformatted controllers gave a restarted broker the same broker epoch that its previous
	// process had. The broker then stayed fenced forever.
	checkSeed(t, 180254814144, Options{})
	// A broker was cut off from the network while it ran automatic balancing, and another broker
	// ended that run. The first broker later resumed the run from its stale in-memory state.
	checkSeed(t, 774558205799, Options{})
	// A broker was cut off while its replicas were replaced. On its return it counted that outage
	// twice, and so waited twice as long for new replicas.
	checkSeed(t, 831107596734, Options{})
	// After gregor recover, voters rejected each other. Each still required a metadata batch that
	// it had seen before the recovery.
	checkSeed(t, 16, Options{Mistakes: []string{"few-descriptors", "lost-voters"}})
	// The only controller stopped less than a second after a topic was created. It was restarted
	// with an older metadata log, and did not notice that the topic was missing.
	checkSeed(t, 9072, withoutMoves)
	// A voter changed its address just before gregor recover ran. It was not added back to the
	// quorum afterwards.
	checkSeed(t, 10029, withoutMoves)
	// gregor recover was killed after it had created a directory. The next run did not sync that
	// directory, so it was lost in a power failure.
	checkSeed(t, 13326, withoutMoves)
	// A voter ran as a plain broker for a while, and then became a voter again. It kept its
	// outdated epoch, so it did not recognize the leader of an idle quorum.
	checkSeed(t, 16539, withoutMoves)
	// A returning follower of a tiered partition never caught up. Its offset queries to the leader
	// were queued behind long-poll fetches, and the leader's local log start offset kept advancing
	// meanwhile.
	checkSeed(t, 371987660750, Options{Tiered: true})
	// A large deletion in the remote store never finished. Each retry started from the first
	// object, and the store always failed again before the last.
	checkSeed(t, 753812256555, Options{Tiered: true})
	// After a long network partition had healed, a broker still avoided the active controller for
	// six seconds.
	checkSeed(t, 395247226042, Options{})
	// gregor recover set a topic's retention.ms, and advised deleting that override later. By then
	// a replica had moved to a broker with a shorter default retention, so the advice lost records.
	checkSeed(t, 670325462289, Options{LastCopy: true})
	// A broker kept a stray log beyond the topic's retention. The topic used the brokers' default
	// retention settings. This broker had no replica of it, and did not know the other brokers'
	// defaults.
	checkSeed(t, 900149, Options{Mistakes: []string{"automatic-balancing"}})
	// A log lost its topic id in a power failure. The topic was then deleted and recreated, and the
	// new topic inherited the old records.
	checkSeed(t, 629734949097, Options{Groups: true})
	// The node with the active controller stopped responding. The new controller fenced that node's
	// broker a quarter of a session timeout too late.
	checkSeed(t, 873500340845, Options{})
	// A new replica never started fetching while the remote store throttled requests. Whenever its
	// check of one remote segment failed, it checked all segments again.
	checkSeed(t, 544793205298, Options{Tiered: true})
	// One broker registered the cluster as the owner of the remote store, and was then killed. The
	// other brokers wrongly concluded that they were clones of the cluster. A real clone, started
	// from a disk snapshot, could then take over the store.
	checkSeed(t, 1038025930295, Options{LastCopy: true})
	// A leader uploaded a replacement for a lost remote segment, and died before it marked the
	// upload as finished. The replacement was the only copy of its records, but was never served.
	checkSeed(t, 1038025930302, Options{LastCopy: true})
	// A broker waited so long for an unresponsive controller that the new active controller fenced
	// it.
	checkSeed(t, 684490286261, Options{})
	// The only replica of a partition restarted after a kill. It waited for a hung remote store,
	// although all its remote segments had been deleted.
	checkSeed(t, 348252733757, Options{Tiered: true})
	// After a power failure, no directory contained a partition. gregor recover then chose the
	// empty metadata log of reformatted voters over the log that had the topics.
	checkSeed(t, 912152511416, Options{})
	// After a kill, the high watermark stayed at 0. The leader waited for a follower whose disk was
	// full, and the follower could free no space until the high watermark advanced.
	checkSeed(t, 844893092622, Options{LastCopy: true})
	// A new replica waited forever for the state stored with a lost remote segment. It could have
	// fetched the records from the leader's disk instead.
	checkSeed(t, 551200450474, Options{LastCopy: true})
	// gregor recover understated how many records an unclean election would lose. The chosen
	// replica had missed an earlier unclean election, so its log had diverged.
	checkSeed(t, 491270902494, Options{LastCopy: true})
	// A partition's only replica was being reassigned, and the new broker lost the newest record in
	// a power failure. The reassignment completed anyway, and deleted the last copy of that record.
	checkSeed(t, 63232498459, Options{LastCopy: true})
	// A remote segment wrongly appeared damaged, so the leader uploaded a replacement and deleted
	// the original. Meanwhile it also deleted the replacement as an unfinished upload.
	checkSeed(t, 480483920690, Options{Tiered: true})
	// gregor decommission let the last complete replica of a topic in the trash go. It relied on
	// another replica, which had lost its last records in a power failure just before the deletion.
	checkSeed(t, 147188543082, Options{LastCopy: true})
	// A controller of another cluster refused one heartbeat. The broker paused its heartbeats, and
	// was fenced.
	checkSeed(t, 872344789610, Options{})
	// A SyncGroup in a stable group did not renew the session, which ended just afterwards.
	checkSeed(t, 444535574595, Options{Groups: true})
	// A read of gregor/owner.json hung just before the store came back, and held up all uploads.
	checkSeed(t, 222416721839, Options{Tiered: true})
	// A power failure left a second copy of a log with no topic id and half a batch. The copy was
	// set aside, and no cleanup ever removed it.
	checkSeed(t, 93860207377, Options{})
}

// TestMirrorSeedsThatFailed is like TestSeedsThatFailed, for the worlds with two clusters.
func TestMirrorSeedsThatFailed(t *testing.T) {
	if ranExactly(t) {
		return
	}
	for _, seed := range []uint64{
		// A reverse left a group beyond the end of the log.
		376316141403,
		// After a power failure, a log that a reverse had emptied had its old start offset again.
		623756696103,
		// A failover left a group beyond the end of a partition that a reverse had emptied.
		102691489640,
		// Both clusters gave out the same producer ids, and a record was dropped as a retry.
		549584330882, 549584330898,
		// An offset that had moved to the trash made its group count as used at the target.
		549584330818,
		// A replica stayed offline, because a change of the metadata had opened its log.
		549584330879, 239904299637,
		// A delayed request of a resume ended the next pause.
		281595156777,
		// An empty replica had missed a reverse, and was elected with its former end offset.
		346576351919,
		// Empty replicas from the trash went back to the cut, and their logs counted as lost.
		1056001736350,
		// After a failed truncation, a change of role waited for a flush for ever.
		611929293156,
		// A replica kept its second history, because a crash had taken its epochs.
		943705194475,
		// A broker exited, because ZooKeeper went away in the last step of its start.
		165277376077,
	} {
		checkSeed(t, seed, Options{Mirror: true})
	}
}
