package nodes

import (
	"bytes"
	"errors"
	"fmt"
	"path"

	"gregor/internal/storage/log/logfile"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// describeQuorum does what kafka-metadata-quorum describe does.
func (w *world) describeQuorum() (*kmsg.DescribeQuorumResponseTopicPartition, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Version = 2
	req.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
	}
	resp, err := askAnyBroker[*kmsg.DescribeQuorumResponse](w, req)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	quorum := &resp.Topics[0].Partitions[0]
	return quorum, kerr.ErrorForCode(quorum.ErrorCode)
}

func askAnyBroker[R kmsg.Response](w *world, req kmsg.Request) (resp R, err error) {
	servers := w.bootstrap.list()
	if len(servers) == 0 {
		return resp, errors.New("no broker serves")
	}
	return ask[R](w.client, servers[0], req)
}

// quorumIsWhole returns an error unless each controller is a voter, each other node an observer,
// and all have the whole metadata log.
func (w *world) quorumIsWhole() error {
	if w.onZooKeeper() {
		return nil
	}
	quorum, err := w.describeQuorum()
	if err != nil {
		return fmt.Errorf("describing the quorum: %w", err)
	}
	for _, m := range w.nodes() {
		role, replicas := "an observer", quorum.Observers
		if m.isController() {
			role, replicas = "a voter", quorum.CurrentVoters
		}
		replica := findReplica(replicas, m)
		if replica == nil {
			return fmt.Errorf("%v is not %s", m, role)
		}
		// Check the voter's own quorum-state file too. After a disk is replaced, DescribeQuorum
		// briefly still shows the log end offset of the old disk.
		state := readFile(m.disk, path.Join(m.metadataDir(), metadataLogDir, quorumStateFile))
		if m.isController() && bytes.Contains(state, []byte("gregorJoining")) {
			return fmt.Errorf("%v does not vote yet", m)
		}
		if replica.LogEndOffset < quorum.HighWatermark {
			return fmt.Errorf("%v has the metadata log up to offset %d of %d", m, replica.LogEndOffset, quorum.HighWatermark)
		}
	}
	return nil
}

type quorumReplica = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

// findReplica returns a node's entry in replicas. An observer with a new disk has two entries for a
// while, and the entry with the longer log wins.
func findReplica(replicas []quorumReplica, m *machine) (found *quorumReplica) {
	for i, r := range replicas {
		if r.ReplicaID == m.id && (found == nil || r.LogEndOffset > found.LogEndOffset) {
			found = &replicas[i]
		}
	}
	return found
}

// makeVoter adds a controller to the voters of a dynamic quorum, following the documented
// procedure. If the controller is still listed with the directory id of an old disk, makeVoter
// removes that entry first.
func (w *world) makeVoter(m *machine) {
	w.await(fmt.Sprintf("%v cannot be made a voter", m), func() error {
		meta, err := logfile.ReadMetaProperties(m.disk, m.metadataDir())
		if err != nil || meta == nil {
			return fmt.Errorf("its metadata directory is not formatted (%v)", err)
		}
		quorum, err := w.describeQuorum()
		if err != nil {
			return err
		}
		voter := findReplica(quorum.CurrentVoters, m)
		if voter != nil && voter.ReplicaDirectoryID == meta.DirectoryID {
			return nil
		}
		if voter != nil {
			if err := w.removeVoter(m, voter.ReplicaDirectoryID); err != nil {
				return err
			}
		}
		return w.addVoter(m, meta.DirectoryID)
	})
}

func (w *world) removeVoter(m *machine, directoryID [16]byte) error {
	w.logf("remove voter %v", m)
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID = m.id
	req.VoterDirectoryID = directoryID
	resp, err := askAnyBroker[*kmsg.RemoveRaftVoterResponse](w, req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

func (w *world) addVoter(m *machine, directoryID [16]byte) error {
	w.logf("add voter %v", m)
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	req.VoterID = m.id
	req.VoterDirectoryID = directoryID
	req.Listeners = []kmsg.AddRaftVoterRequestListener{{Name: "CONTROLLER", Host: m.host, Port: m.controllerPort()}}
	resp, err := askAnyBroker[*kmsg.AddRaftVoterResponse](w, req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// makeQuorumDynamic does what kafka-features upgrade --feature kraft.version=1 does.
func (w *world) makeQuorumDynamic() {
	w.logf("upgrade kraft.version to 1")
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.Version = 2
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "kraft.version", MaxVersionLevel: 1, UpgradeType: 1}}
	w.await("kraft.version cannot be upgraded", func() error {
		resp, err := askAnyBroker[*kmsg.UpdateFeaturesResponse](w, req)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	w.dynamic = true
}
