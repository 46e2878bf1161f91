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

// quotas measures each client's bandwidth and request time on this node. The quota on creating and
// deleting partitions is enforced by the controller.
type quotas struct {
	produced *quota.Meter // bytes of Produce requests
	fetched  *quota.Meter // bytes of records that consumers fetch
	worked   *quota.Meter // request handling time, in percent of one second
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
		if isIPQuota(cmp.Or(now, old)) {
			n.server.SetIPQuotas(connectionRates(image))
			break
		}
	}
}

func isIPQuota(q *metadata.Quota) bool { return len(q.Entity) == 1 && q.Entity[0].EntityType == "ip" }

// connectionRates returns the connection_creation_rate quotas by address or host name. The key ""
// is the default.
func connectionRates(image *metadata.Image) map[string]int {
	rates := map[string]int{}
	for q := range image.Quotas() {
		if rate, ok := q.Values["connection_creation_rate"]; ok && isIPQuota(q) {
			rates[deref(q.Entity[0].EntityName)] = int(rate)
		}
	}
	return rates
}

// quotaClient returns the user and client id by which the quotas of a request are looked up.
func quotaClient(r *server.Request) quota.Client {
	_, user, _ := strings.Cut(r.Conn.Principal(), ":")
	return quota.Client{User: user, ID: r.ClientID}
}

// quotaAccounts caches the quotas of a connection's client.
type quotaAccounts struct{ produced, fetched, worked quota.Account }

// accountsOf returns the accounts of a request's connection. Only the connections of a broker's
// listeners keep theirs.
func accountsOf(r *server.Request) *quotaAccounts {
	if state, ok := r.Conn.State.(*connState); ok {
		return &state.accounts
	}
	return new(quotaAccounts)
}

// countProduced charges a Produce request to the client's quota, and mutes the connection if the
// quota is exceeded. It returns the throttle time for the response.
func (p *produceState) countProduced() (throttleMs int32) {
	p.room = 0
	if !p.b.quotas.produced.IsOn() {
		return 0
	}
	size := float64(p.request.Size())
	if t := p.conn().postponed; t != nil {
		// Earlier Produce requests of this connection are queued for writing, and first.room is how
		// many more bytes the quota allowed after the first of them. If this request fits, just add
		// its size to t.uncounted. That total is charged to the quota when the queue is written.
		if first := t.waiting[0].request; first.request.ClientID == p.request.ClientID && t.uncounted+size <= first.room {
			t.uncounted += size
			return 0
		}
		t.count()
	}
	p.counted = p.b.now()
	return p.count(size)
}

// count charges the bytes in t.uncounted to the client's produce quota, as if they belonged to the
// first queued request.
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
	wait, p.room = p.b.quotas.produced.CountWithRoom(&accountsOf(r).produced, quotaClient(r), bytes, p.counted)
	if wait > 0 {
		r.Conn.Mute(wait)
	}
	return int32(wait.Milliseconds())
}

// countShared charges the records of a ShareFetch to the consumer's quota, and returns the throttle
// time. The records are already acquired, so they are sent even if the quota is exceeded, and the
// connection is muted afterwards.
func (b *Broker) countShared(r *server.Request, fetched []share.Fetched) (throttleMs int32) {
	if !b.quotas.fetched.IsOn() {
		return 0
	}
	size := 0
	for _, f := range fetched {
		size += len(f.Records)
	}
	wait := b.quotas.fetched.Count(&accountsOf(r).fetched, quotaClient(r), float64(size), b.now())
	if wait > 0 {
		r.Conn.Mute(wait)
	}
	return int32(wait.Milliseconds())
}

// workQuota adapts the meter of the request_percentage quota to [server.TimeQuota].
type workQuota struct {
	*quota.Meter
	now func() time.Time
}

// Count implements [server.TimeQuota]. Requests between nodes are exempt, so that a default quota
// for all users cannot stall the cluster.
func (q workQuota) Count(r *server.Request, took time.Duration) time.Duration {
	if isInternode(kmsg.Key(r.Key)) {
		return 0
	}
	return q.Meter.Count(&accountsOf(r).worked, quotaClient(r), 100*took.Seconds(), q.now())
}

// isInternode reports whether the API with this key is used only between nodes, and not by clients.
func isInternode(key kmsg.Key) bool {
	switch key {
	case kmsg.WriteTxnMarkers, kmsg.AlterPartition, kmsg.Envelope, kmsg.BrokerRegistration, kmsg.BrokerHeartbeat, kmsg.AllocateProducerIDs,
		kmsg.AssignReplicasToDirs, kmsg.ControllerRegistration, kmsg.UpdateRaftVoter,
		kmsg.FetchSnapshot, kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch,
		kmsg.InitializeShareGroupState, kmsg.ReadShareGroupState, kmsg.WriteShareGroupState,
		kmsg.DeleteShareGroupState, kmsg.ReadShareGroupStateSummary:
		return true
	}
	return false
}

// countProduceQuota counts a request other than Produce that brings records.
func (b *Broker) countProduceQuota(r *server.Request) {
	if !b.quotas.produced.IsOn() {
		return
	}
	if wait := b.quotas.produced.Count(&accountsOf(r).produced, quotaClient(r), float64(r.Size()), b.now()); wait > 0 {
		r.Conn.Mute(wait)
	}
}
