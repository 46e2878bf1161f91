package pages

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/admin/spec"
)

// defaultEntity stands for everybody who has no quota of their own, as in Kafka's tools.
const defaultEntity = "<default>"

type quota struct {
	entity, key string
	value       float64
}

func quotas(ctx context.Context, r *Request, p *view.Page) error {
	resp, err := new(kmsg.DescribeClientQuotasRequest).RequestWith(ctx, r.Kafka)
	if err != nil {
		return err
	}
	if err := cluster.Refusal(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return err
	}
	var all []quota
	for _, e := range resp.Entries {
		var parts []string
		for _, part := range e.Entity {
			parts = append(parts, part.Type+" "+*cmp.Or(part.Name, new(defaultEntity)))
		}
		slices.Sort(parts)
		for _, v := range e.Values {
			all = append(all, quota{strings.Join(parts, ", "), v.Key, v.Value})
		}
	}
	slices.SortFunc(all, func(a, b quota) int { return cmp.Or(cmp.Compare(a.entity, b.entity), cmp.Compare(a.key, b.key)) })
	table := view.Paged(r.Query, "quotas", "For, Quota, Limit on each broker", all, func(q quota) view.Row {
		limit := strconv.FormatFloat(q.value, 'f', -1, 64)
		if strings.HasSuffix(q.key, "_byte_rate") {
			limit += " (" + view.Size(int64(q.value)) + "/s)"
		}
		return view.Row{view.Text(q.entity), view.Text(q.key), view.Text(limit).SortedAs(q.value)}
	})
	p.Add(view.Section{Table: table}, view.Act("set-quota", "Set quota",
		"Name a user, a client id, both, or an address. "+defaultEntity+
			" stands for all without a quota of their own. The limit none removes a quota.",
		view.Input("user", "User", "", ""), view.Input("client-id", "Client id", "", ""), view.Input("ip", "Address", "", ""),
		view.Choice("key", "Quota", "", "producer_byte_rate", "consumer_byte_rate",
			"request_percentage", "controller_mutation_rate", "connection_creation_rate"),
		view.Input("limit", "Limit", "", "a number, or none")))
	return nil
}

func setQuota(ctx context.Context, r *Request) (err error) {
	op := kmsg.AlterClientQuotasRequestEntryOp{Key: r.field("key"), Remove: r.field("limit") == "none"}
	if !op.Remove {
		if op.Value, err = strconv.ParseFloat(r.field("limit"), 64); err != nil || math.IsNaN(op.Value) || math.IsInf(op.Value, 0) {
			return invalid("the limit must be a number or none, not %q", r.field("limit"))
		}
	}
	entity := map[string]*string{}
	for _, kind := range []string{"user", "client-id", "ip"} {
		if name := r.field(kind); name == defaultEntity {
			entity[kind] = nil
		} else if name != "" {
			entity[kind] = &name
		}
	}
	if len(entity) == 0 {
		return invalid("the quota applies to nobody; name a user, a client id or an address")
	}
	if err := spec.CheckQuota(entity); err != nil && !op.Remove {
		return invalid("the quota is not set, because %v", err)
	}
	change := kmsg.AlterClientQuotasRequestEntry{Ops: []kmsg.AlterClientQuotasRequestEntryOp{op}}
	for kind, name := range entity {
		change.Entity = append(change.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: name})
	}
	resp, err := (&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{change}}).RequestWith(ctx, r.Kafka)
	if err != nil {
		return err
	}
	return cluster.Refusal(resp.Entries[0].ErrorCode, resp.Entries[0].ErrorMessage)
}
