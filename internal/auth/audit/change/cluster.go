package change

import (
	"fmt"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var cluster = named("cluster", acl.ClusterName)

// Features defines how to audit UpdateFeatures. From version 2, the response has a single error
// code for all features.
var Features = kind(func(r *Record, req *kmsg.UpdateFeaturesRequest) {
	if req.ValidateOnly {
		return
	}
	for _, u := range req.FeatureUpdates {
		r.ask(named("feature", u.Feature), func(res *resource) {
			res.number("level", int64(u.MaxVersionLevel))
			switch {
			case u.UpgradeType == 3:
				res.value("downgrade", "unsafe")
			case u.UpgradeType == 2, u.AllowDowngrade:
				res.value("downgrade", "safe")
			}
		})
	}
}, func(r *Record, resp *kmsg.UpdateFeaturesResponse) {
	r.answerRest(resp.ErrorCode)
	for _, result := range resp.Results {
		if result.ErrorCode != 0 || resp.ErrorCode == 0 {
			r.answer(named("feature", result.Feature), result.ErrorCode, nil)
		}
	}
})

// UnregisteredBroker defines how to audit UnregisterBroker.
var UnregisteredBroker = kind(func(r *Record, req *kmsg.UnregisterBrokerRequest) {
	r.ask(named("broker", id(req.BrokerID)), nil)
}, func(r *Record, resp *kmsg.UnregisterBrokerResponse) {
	r.answerRest(resp.ErrorCode)
})

// UnregisteredController defines how to audit UnregisterController.
var UnregisteredController = kind(func(r *Record, req *kmsg.UnregisterControllerRequest) {
	r.ask(named("controller", id(req.ControllerID)), nil)
}, func(r *Record, resp *kmsg.UnregisterControllerResponse) {
	r.answerRest(resp.ErrorCode)
})

// AddedVoter defines how to audit AddRaftVoter.
var AddedVoter = kind(func(r *Record, req *kmsg.AddRaftVoterRequest) {
	r.ask(named("voter", id(req.VoterID)), func(res *resource) {
		res.value("directory_id", metadata.UUID(req.VoterDirectoryID).String())
		res.value("listeners", list(req.Listeners, ",", func(l kmsg.AddRaftVoterRequestListener) string {
			return fmt.Sprintf("%s://%s:%d", l.Name, l.Host, l.Port)
		}))
	})
}, func(r *Record, resp *kmsg.AddRaftVoterResponse) {
	r.answerRest(resp.ErrorCode)
})

// RemovedVoter defines how to audit RemoveRaftVoter.
var RemovedVoter = kind(func(r *Record, req *kmsg.RemoveRaftVoterRequest) {
	r.ask(named("voter", id(req.VoterID)), func(res *resource) {
		res.value("directory_id", metadata.UUID(req.VoterDirectoryID).String())
	})
}, func(r *Record, resp *kmsg.RemoveRaftVoterResponse) {
	r.answerRest(resp.ErrorCode)
})
