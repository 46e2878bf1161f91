package broker

import (
	"cmp"
	"strings"
	"time"

	"gregor/internal/config"
	"gregor/internal/coordinator/share"
	"gregor/internal/metadata"
	"gregor/internal/network/quota"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// quotas measure what the clients of this node use. The quota on new and deleted partitions is the controller's.
type quotas struct {
	produced *quota.Meter // bytes of Produce requests
	fetched  *quota.Meter // bytes of records that consumers fetch
	worked   *quota.Meter // time of requests; 100 is one second each second
}

func newQuotas(v *config.Values) quotas {
	w := quota.Window{Samples: v.Int("quota.window.num"), Width: time.Duration(v.Int("quota.window.size.seconds")) * time.Second}
	return quotas{quota.NewMeter(w, 0), quota.NewMeter(w, 0), quota.NewMeter(w, w.Width)}
}

// SetQuotas applies the quotas that have changed between two images.
func (n *node) SetQuotas(before, image *metadata.Image) {
	n.quotas.produced.Update(before, image, quota.ProducerByteRate)
	n.quotas.fetched.Update(before, image, quota.ConsumerByteRate)
	n.quotas.worked.Update(before, image, quota.RequestPercentage)
	for old, now := range image.QuotasSince(before) {
		if isOfAddress(cmp.Or(now, old)) {
			n.server.SetIPQuotas(connectionRates(image))
			break
		}
	}
}

func isOfAddress(q *metadata.Quota) bool { return len(q.Entity) == 1 && q.Entity[0].EntityType == "ip" }

// connectionRates returns the quotas connection_creation_rate by address or host name; "" is for all others.
func connectionRates(image *metadata.Image) map[string]int {
	rates := map[string]int{}
	for q := range image.Quotas() {
		if rate, ok := q.Values["connection_creation_rate"]; ok && isOfAddress(q) {
			host := ""
			if name := q.Entity[0].EntityName; name != nil {
				host = *name
			}
			rates[host] = int(rate)
		}
	}
	return rates
}

// quotaClient returns the client as quotas know it.
func quotaClient(r *server.Request) quota.Client {
	_, user, _ := strings.Cut(r.Conn.Principal(), ":")
	return quota.Client{User: user, ID: r.ClientID}
}

// countProduced counts a Produce request, and mutes a client that sends too much. It returns the throttle time for the response. Without a
// response, the client is only muted.
func (p *produceState) countProduced() (throttleMs int32) {
	p.room = 0
	if !p.b.quotas.produced.IsOn() {
		return 0
	}
	size := float64(p.request.Size())
	if t := p.conn().postponed; t != nil {
		// The first of the requests that arrived at once knows how much may follow. It counts that in postponedAppends.Run.
		if first := t.waiting[0].request; first.request.ClientID == p.request.ClientID && t.uncounted+size <= first.room {
			t.uncounted += size
			return 0
		}
		t.count()
	}
	p.counted = p.b.now()
	return p.count(size)
}

// count counts the bytes that countProduced has left to the first request.
func (t *postponedAppends) count() {
	first := t.waiting[0].request
	if t.uncounted > 0 {
		first.count(t.uncounted)
	}
	t.uncounted, first.room = 0, 0
}

func (p *produceState) count(bytes float64) (throttleMs int32) {
	r := &p.request
	var wait time.Duration
	wait, p.room = p.b.quotas.produced.CountWithRoom(&p.conn().produced, quotaClient(r), bytes, p.counted)
	if wait > 0 {
		r.Conn.Mute(wait)
	}
	return int32(wait.Milliseconds())
}

// countShared counts the records for a share consumer. They are acquired, so it gets them, and waits afterwards.
func (b *Broker) countShared(r *server.Request, fetched []share.Fetched) (throttleMs int32) {
	if !b.quotas.fetched.IsOn() {
		return 0
	}
	size := 0
	for _, f := range fetched {
		size += len(f.Records)
	}
	wait := b.quotas.fetched.Count(quotaClient(r), float64(size), b.now())
	if wait > 0 {
		r.Conn.Mute(wait)
	}
	return int32(wait.Milliseconds())
}

// workQuota is the quota on the time of requests, as the server asks for it.
type workQuota struct {
	*quota.Meter
	now func() time.Time
}

// Count implements [server.TimeQuota]. Requests between nodes are free: a quota for all users must not stop the cluster.
func (q workQuota) Count(r *server.Request, took time.Duration) time.Duration {
	if isInternode(kmsg.Key(r.Key)) {
		return 0
	}
	return q.Meter.Count(quotaClient(r), 100*took.Seconds(), q.now())
}

// isInternode reports whether only other nodes send a request.
func isInternode(key kmsg.Key) bool {
	switch key {
	case kmsg.WriteTxnMarkers, kmsg.AlterPartition, kmsg.Envelope, kmsg.BrokerRegistration, kmsg.BrokerHeartbeat, kmsg.AllocateProducerIDs,
		kmsg.AssignReplicasToDirs, kmsg.ControllerRegistration, kmsg.UpdateRaftVoter, kmsg.FetchSnapshot, kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch,
		kmsg.InitializeShareGroupState, kmsg.ReadShareGroupState, kmsg.WriteShareGroupState, kmsg.DeleteShareGroupState, kmsg.ReadShareGroupStateSummary:
		return true
	}
	return false
}
