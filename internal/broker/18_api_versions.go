package broker

import (
	"context"
	"maps"
	"slices"
	"strings"

	"gregor/internal/base/health"
	"gregor/internal/broker/sequencer"
	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/network/server"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ApiVersions: versions 0-5 (KIP-35, KIP-511 client software, KIP-584 features, KIP-1022 feature
// ranges from 0, KIP-1242 expected cluster id and node id).
//
// Package server answers a request of an unsupported version before it reaches this handler. The
// response header never has tagged fields.
func (n *node) apiVersions(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.ApiVersionsRequest)
	resp := kmsg.NewPtrApiVersionsResponse()
	if err := n.checkAPIVersions(req); err != nil {
		resp.ErrorCode = err.Code
		if err == kerr.RebootstrapRequired && req.ClientSoftwareName == "apache-kafka-java" {
			// Java's client 4.4 then closes its connections to the brokers of its metadata, but
			// not the one to its coordinator. If this is that one, a member of a group would wait
			// for it in silence until the connection counts as idle. Kafka leaves it open.
			r.ReplyAndClose(resp)
			return
		}
		r.Reply(resp)
		return
	}
	if r.Version >= 3 {
		r.Conn.SetSoftware(req.ClientSoftwareName, req.ClientSoftwareVersion)
		if req.ClientSoftwareName == peer.SoftwareName {
			peer.NoticeLoss(r.Conn.NetConn())
			resp.UnknownTags.Set(peer.GregorTag, nil)
			resp.UnknownTags.Set(peer.TieringTag, nil)
			resp.UnknownTags.Set(peer.ChecksIdentityTag, nil)
			peer.Offer(resp, slices.DeleteFunc([]int16{logreport.Key, sequencer.Key}, func(key int16) bool {
				return n.table.Find(key) == nil
			})...)
		}
	}
	if peer.AcceptsAnyOrder(req) {
		r.Conn.AnswerInAnyOrder()
	}
	resp.ApiKeys = n.apiKeys
	if n.server.ServesOld() {
		resp.ApiKeys = n.apiKeysWithOld
	}
	if n.keysFor != nil {
		resp.ApiKeys = n.keysFor(resp.ApiKeys, req.ClientSoftwareName, r.ClientID)
	}
	if r.Version >= 3 {
		n.addFeatures(resp, r.Version)
	}
	if req.ClientSoftwareName == sequencer.ClientSoftware && n.table.Find(sequencer.ClientKey) != nil {
		resp.ApiKeys = append(slices.Clip(resp.ApiKeys), kmsg.ApiVersionsResponseApiKey{ApiKey: sequencer.ClientKey})
	}
	r.Reply(resp)
}

// apiKeysOf returns the APIs and version ranges of table that ApiVersions lists for clients.
func apiKeysOf(table *server.Table, withOld bool) []kmsg.ApiVersionsResponseApiKey {
	keys := make([]kmsg.ApiVersionsResponseApiKey, 0, len(table.Public()))
	for _, api := range table.Public() {
		k := kmsg.NewApiVersionsResponseApiKey()
		k.ApiKey, k.MinVersion, k.MaxVersion = int16(api.Key), api.Min, api.Max
		// As in Kafka, Produce is always listed from version 0, because librdkafka would otherwise
		// not compress (KAFKA-18659).
		if api.Key == kmsg.Produce || api.Old && withOld {
			k.MinVersion = 0
		}
		keys = append(keys, k)
	}
	return keys
}

// checkAPIVersions validates the software name and version in an ApiVersions request, and checks
// that the client has reached the cluster and node that it expects.
func (n *node) checkAPIVersions(req *kmsg.ApiVersionsRequest) *kerr.Error {
	switch {
	case req.Version >= 3 && !(validSoftware(req.ClientSoftwareName) && validSoftware(req.ClientSoftwareVersion)):
		return kerr.InvalidRequest
	case req.Version < 5 || req.ClusterID == nil && req.NodeID == -1:
		return nil
	case req.ClusterID == nil || req.NodeID == -1:
		return kerr.InvalidRequest
	case !n.isBroker && req.ClientSoftwareName != peer.SoftwareName: // Kafka's controllers do not check.
		return nil
	case *req.ClusterID != n.clusterID || req.NodeID != n.nodeID:
		return kerr.RebootstrapRequired
	}
	return nil
}

func (n *node) addFeatures(resp *kmsg.ApiVersionsResponse, version int16) {
	image := n.image()
	var supported map[string]metadata.VersionRange
	if !n.isBroker {
		supported = controller.SupportedFeatures()
	} else if self := image.Broker(n.nodeID); self != nil {
		supported = self.Features
	}
	for _, name := range slices.Sorted(maps.Keys(supported)) {
		// Do not list gregor's own features. They only announce a node's capabilities to the
		// controllers, and users cannot set their level.
		if strings.HasPrefix(name, "gregor.") {
			continue
		}
		f := kmsg.NewApiVersionsResponseSupportedFeature()
		f.Name, f.MinVersion, f.MaxVersion = name, supported[name].Min, supported[name].Max
		// Before ApiVersions version 4, clients fail on a feature whose minimum level is 0
		// (KIP-1022).
		if f.MinVersion == 0 && version < 4 {
			continue
		}
		resp.SupportedFeatures = append(resp.SupportedFeatures, f)
	}
	features := map[string]int16{}
	maps.Copy(features, image.Features())
	// kraft.version is not in the metadata image, because Raft stores it in control records.
	features[metadata.KRaftVersionFeature] = n.kraftVersion()
	for _, name := range slices.Sorted(maps.Keys(features)) {
		if features[name] == 0 {
			continue
		}
		f := kmsg.NewApiVersionsResponseFinalizedFeature()
		f.Name, f.MinVersionLevel, f.MaxVersionLevel = name, features[name], features[name]
		resp.FinalizedFeatures = append(resp.FinalizedFeatures, f)
	}
	resp.FinalizedFeaturesEpoch = image.Offset()
}

// isNodeOrDoctor reports whether an ApiVersions request comes from another gregor node or from
// `gregor doctor`. These requests are answered before the broker is ready. Ordinary clients must
// wait, because they use the broker as soon as they know its versions.
func isNodeOrDoctor(req kmsg.Request) bool {
	software := req.(*kmsg.ApiVersionsRequest).ClientSoftwareName
	return software == peer.SoftwareName || software == health.DoctorSoftware
}

// validSoftware applies Kafka's rule for the name and version of a client: letters, digits, '.' and
// '-', and the first and last character must be a letter or digit.
func validSoftware(s string) bool {
	alnum := func(c byte) bool { return c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' }
	for i := 0; i < len(s); i++ {
		if !alnum(s[i]) && (s[i] != '.' && s[i] != '-' || i == 0 || i == len(s)-1) {
			return false
		}
	}
	return s != ""
}
