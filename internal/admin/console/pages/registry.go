package pages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/codec"
	"gregor/internal/registry/client"
	"gregor/internal/registry/serde"
)

// Schemas is one session's schema registry client. Its cache contains only schemas that this
// session was allowed to read.
type Schemas struct {
	*client.Client
	Serde       *serde.Serde
	SharedLogin bool // the registry sees one login for all users of the console
}

// ErrSharedLogin is returned if a console user may not change schemas. If all users share one login
// at the schema registry, the registry cannot tell them apart, so the console requires Alter on the
// cluster.
var ErrSharedLogin = errors.New(
	"all users of this console share one login at the schema registry, so a change needs the permission Alter on the cluster")

func (r *Request) mayChangeSchemas() error {
	if r.Schemas.SharedLogin && !r.state.May(kmsg.ACLOperationAlter) {
		return ErrSharedLogin
	}
	return nil
}

// explainRegistry is like Explain, but handles only schema registry errors. It returns status 0 for
// other errors.
func explainRegistry(err error) (int, string) {
	switch status := client.Status(err); {
	case errors.Is(err, ErrSharedLogin):
		return http.StatusForbidden, err.Error()
	case errors.Is(err, client.ErrAlias):
		return http.StatusConflict, err.Error()
	case errors.Is(err, client.ErrUnavailable):
		return http.StatusBadGateway, err.Error()
	case status == http.StatusUnauthorized:
		return http.StatusForbidden, "The schema registry does not accept the console's login: " + err.Error()
	case status == http.StatusForbidden:
		return status, "You may not do this: " + err.Error() + ". Ask an administrator for an ACL."
	default:
		return status, err.Error()
	}
}

// askEach calls ask for each key, concurrently and with an overall timeout. It stops at the first
// error, but skips keys that are not found or forbidden.
func askEach[K comparable](
	ctx context.Context, keys []K, ask func(context.Context, K) (client.Version, error),
) (map[K]client.Version, error) {
	const parallel, timeout = 4, 3 * time.Second
	ctx, stop := context.WithTimeoutCause(ctx, timeout, invalid("The list is too long to ask the registry about every row. Filter it."))
	defer stop()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	answers := map[K]client.Version{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for worker := range parallel {
		wg.Go(func() {
			for i := worker; i < len(keys) && ctx.Err() == nil; i += parallel {
				v, err := ask(ctx, keys[i])
				if err == nil {
					v.Schema = client.Schema{Type: v.Type} // Drop the schema text, which lists do not need.
					mu.Lock()
					answers[keys[i]] = v
					mu.Unlock()
				} else if !client.IsNotFound(err) && client.Status(err) != http.StatusForbidden {
					fail(err)
				}
			}
		})
	}
	wg.Wait()
	return answers, context.Cause(ctx)
}

// versionCells returns the cells for the columns Format, Id and Registered. v is the zero value if
// the schema version is unknown.
func versionCells(v client.Version) view.Row {
	if v.Type == "" {
		return slices.Repeat(view.Row{view.Count(-1)}, 3)
	}
	return view.Row{view.Label(codec.FormatName(v.Type)), offsetCell(int64(v.ID)), view.Time(cmp.Or(v.TimestampMs, -1))}
}

func versionLink(text any, subject string, version int) view.Cell {
	return view.Text(text).To("/subject", "name", subject, "version", fmt.Sprint(version))
}

// markDeleted adds a "deleted" badge to name if v is soft-deleted.
func markDeleted(name view.Cell, v client.Version) view.Cell {
	if v.Deleted {
		return name.And(view.Label("deleted").As("badge muted"))
	}
	return name
}

// topicOfSubject returns the topic of a subject named TOPIC-key, TOPIC-value or TOPIC-RECORD. It
// returns "" if the user sees no such topic.
func topicOfSubject(s *cluster.State, subject string) string {
	_, bare := client.SplitContext(subject)
	if dash := strings.LastIndex(bare, "-"); dash > 0 && s.Topic(bare[:dash]) != nil {
		return bare[:dash]
	}
	return ""
}

func subjectTopicCell(s *cluster.State, subject string) view.Cell {
	if topic := topicOfSubject(s, subject); topic != "" {
		return topicLink(topic)
	}
	return view.Count(-1)
}
