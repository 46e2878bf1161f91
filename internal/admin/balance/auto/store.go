package auto

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/admin/balance/auto/policy"
	"gregor/internal/admin/balance/run"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// storeStates updates balance.auto.state for each broker whose stored state is stale. Failed
// updates are retried after the next check of the cluster.
func (w *worker) storeStates() {
	var outdated []policy.Broker
	w.withPolicy(func(p *policy.Policy, _ *metadata.Image) { outdated = p.States() })
	for _, b := range outdated {
		_ = w.store(b.ID, stateKey, string(b.State))
	}
}

// storeReplacements saves, for each broker, the number of outages in which the balancer moved its
// replicas to other brokers. The counts are stored in a dynamic setting. A failed update is retried
// after the next check of the cluster.
func (w *worker) storeReplacements() {
	settings := w.settings()
	var counts, stored map[int32]int
	w.withPolicy(func(p *policy.Policy, image *metadata.Image) {
		counts = p.Replacements(w.nowMs(), settings)
		stored = storedReplacements(image)
	})
	if maps.Equal(counts, stored) {
		return
	}
	var entries []string
	for _, id := range slices.Sorted(maps.Keys(counts)) {
		entries = append(entries, fmt.Sprintf("%d:%d", id, counts[id]))
	}
	_ = w.store(run.AnyBroker, replacedKey, strings.Join(entries, ","))
}

// storedReplacements returns, for each broker, the number of outages in which the balancer moved
// its replicas to other brokers. It reads the counts from a dynamic setting, and skips malformed
// entries.
func storedReplacements(image *metadata.Image) map[int32]int {
	counts := map[int32]int{}
	for entry := range strings.SplitSeq(image.Config(metadata.BrokerConfig, "")[replacedKey], ",") {
		var id int32
		var count int16
		_, err := fmt.Sscanf(entry, "%d:%d", &id, &count)
		if err == nil && count > 0 {
			counts[id] = int(count)
		}
	}
	return counts
}

// store changes a dynamic setting of a broker, or of the cluster for run.AnyBroker. An empty value
// deletes it.
func (w *worker) store(broker int32, key, value string) error {
	ctx, cancel := context.WithTimeout(w.ctx, requestTimeout)
	defer cancel()
	edit := request.DeleteConfig(key)
	if value != "" {
		edit = request.SetConfig(key, value)
	}
	name := ""
	if broker != run.AnyBroker {
		name = strconv.Itoa(int(broker))
	}
	req := request.NewAlterConfigs(kmsg.ConfigResourceTypeBroker, request.ConfigEdits{name: {edit}})
	if err := request.AlterConfigs(ctx, w.client(broker), req, request.CodeOnly); err != nil {
		return fmt.Errorf("cannot set %s of broker %d: %w", key, broker, err)
	}
	return nil
}
