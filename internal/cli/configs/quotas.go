package configs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/javafloat"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// describedQuota is the quotas or SCRAM credentials of one user, client or address. It is also the
// format of --output json.
type describedQuota struct {
	Entity map[string]*string `json:"entity"` // A null name means the default entity.
	Quotas map[string]float64 `json:"quotas,omitempty"`
	Scram  map[string]int32   `json:"scramIterations,omitempty"`

	title string
}

func (c *configsClient) describeQuotas(ctx context.Context, entities []configEntity, asJSON bool) error {
	quotas, err := c.quotas(ctx, entities)
	if err != nil {
		return err
	}
	found := []describedQuota{}
	for _, q := range quotas {
		if len(q.Values) > 0 {
			found = append(found, quotaOf(q))
		}
	}
	slices.SortFunc(found, func(a, b describedQuota) int { return strings.Compare(a.title, b.title) })
	if len(entities) == 1 && entities[0].kind == userEntities && (entities[0].name != "" || !entities[0].hasName) {
		credentials, err := c.describeScram(ctx, entities[0])
		if err != nil {
			return err
		}
		found = append(found, credentials...)
	}
	if asJSON {
		return tool.PrintJSON(c.io.Out, found)
	}
	for _, q := range found {
		q.print(c.io)
	}
	return nil
}

// quotas returns the quotas that match entities exactly. An entity without a name matches all
// entities of its kind.
func (c *configsClient) quotas(ctx context.Context, entities []configEntity) ([]kadm.DescribedClientQuota, error) {
	var components []kadm.DescribeClientQuotaComponent
	for _, e := range entities {
		component := kadm.DescribeClientQuotaComponent{Type: quotaTypes[e.kind]}
		switch {
		case !e.hasName:
			component.MatchType = 2
		case e.name == "":
			component.MatchType = 1
		default:
			component.MatchName = &e.name
		}
		components = append(components, component)
	}
	quotas, err := c.DescribeClientQuotas(ctx, true, components)
	if err != nil {
		return nil, unsupported(err, "quotas")
	}
	return quotas, nil
}

var quotaTitles = map[string]string{"user": "user-principal", "client-id": "client-id", "ip": "ip"}

func quotaOf(q kadm.DescribedClientQuota) describedQuota {
	d := describedQuota{Entity: map[string]*string{}, Quotas: map[string]float64{}}
	var parts []string
	for _, kind := range []string{"user", "client-id", "ip"} {
		for _, component := range q.Entity {
			if component.Type != kind {
				continue
			}
			d.Entity[kind] = component.Name
			if component.Name == nil {
				parts = append(parts, "the default "+quotaTitles[kind])
			} else {
				parts = append(parts, fmt.Sprintf("%s '%s'", quotaTitles[kind], *component.Name))
			}
		}
	}
	d.title = strings.Join(parts, ", ")
	for _, v := range q.Values {
		d.Quotas[v.Key] = v.Value
	}
	return d
}

func (q describedQuota) print(io tool.IO) {
	var values []string
	if q.Scram != nil {
		for mechanism, iterations := range q.Scram {
			values = append(values, fmt.Sprintf("%s=iterations=%d", mechanism, iterations))
		}
		slices.Sort(values)
		fmt.Fprintf(io.Out, "SCRAM credential configs for %s are %s\n", q.title, strings.Join(values, ", "))
		return
	}
	for key, value := range q.Quotas {
		values = append(values, key+"="+javafloat.Format(value, 64))
	}
	slices.Sort(values)
	fmt.Fprintf(io.Out, "Quota configs for %s are %s\n", q.title, strings.Join(values, ", "))
}

func (c *configsClient) describeScram(ctx context.Context, e configEntity) ([]describedQuota, error) {
	var users []string
	if e.name != "" {
		users = append(users, e.name)
	}
	described, err := c.DescribeUserSCRAMs(ctx, users...)
	if err != nil {
		if tool.TooOld(err) {
			return nil, nil
		}
		return nil, err
	}
	var found []describedQuota
	for _, user := range described.Sorted() {
		if errors.Is(user.Err, kerr.ResourceNotFound) {
			continue
		}
		if user.Err != nil {
			return nil, &tool.BrokerError{Code: user.Err, Message: &user.ErrMessage}
		}
		name := user.User
		d := describedQuota{
			Entity: map[string]*string{"user": &name},
			Scram:  map[string]int32{},
			title:  fmt.Sprintf("user-principal '%s'", name),
		}
		for _, credential := range user.CredInfos {
			d.Scram[credential.Mechanism.String()] = credential.Iterations
		}
		found = append(found, d)
	}
	return found, nil
}
