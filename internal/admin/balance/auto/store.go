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

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// storeStates brings the states in the settings of the brokers up to date. The next survey repeats what fails.
func (w *worker) storeStates() {
	var outdated []policy.Broker
	w.consult(func(p *policy.Policy, _ *metadata.Image) { outdated = p.States() })
	for _, b := range outdated {
		_ = w.store(b.ID, stateKey, string(b.State))
	}
}

// storeReplacements does the same for the numbers of replacements.
func (w *worker) storeReplacements() {
	settings := w.settings()
	var counts, stored map[int32]int
	w.consult(func(p *policy.Policy, image *metadata.Image) {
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

// storedReplacements skips the entries that it cannot read.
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

// store changes a dynamic setting of a broker, or of the cluster for run.AnyBroker. An empty value deletes it.
func (w *worker) store(broker int32, key, value string) error {
	ctx, cancel := context.WithTimeout(w.ctx, askTimeout)
	defer cancel()
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete}
	if value != "" {
		change.Op = kmsg.IncrementalAlterConfigOpSet
		change.Value = &value
	}
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType = kmsg.ConfigResourceTypeBroker
	resource.Configs = append(resource.Configs, change)
	if broker != run.AnyBroker {
		resource.ResourceName = strconv.Itoa(int(broker))
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, w.client(broker))
	if err == nil && len(resp.Resources) > 0 {
		err = kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("cannot set %s of broker %d: %w", key, broker, err)
	}
	return nil
}
