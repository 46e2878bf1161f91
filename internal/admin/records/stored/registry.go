// Package stored reads a cluster's schemas from the topic in which its registry stores them. A tool
// that knows only the brokers thus needs neither the registry's address nor a second login.
package stored

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/registry/client"
	"gregor/internal/registry/rest"
	"gregor/internal/registry/subjects"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// usualTopic is the default of gregor, Confluent Schema Registry, Karapace and Redpanda.
	usualTopic = "_schemas"
	// loadTimeout limits a request. The first one reads the whole topic.
	loadTimeout = 5 * time.Minute
)

// ErrDenied means that the cluster has schemas, which the user may not read from their topic.
var ErrDenied = errors.New("the cluster has a schema registry, but the user may not read its topic")

// Registry returns a client of the cluster's schemas, which cannot change them. It returns nil if
// the cluster has no topic of schemas, or if Apache Kafka hides that topic from the user. A user
// who may not read it gets nil too, if forTopic has no subject.
func Registry(ctx context.Context, cluster scan.Cluster, forTopic string, patience time.Duration) (*client.Client, error) {
	where := locate(ctx, cluster, forTopic)
	switch {
	case where.Topic == "":
		return nil, nil
	case !where.MayRead:
		return nil, fmt.Errorf("%w %s", ErrDenied, where.Topic)
	}
	topic, err := scan.Open(ctx, cluster, where.Topic, scan.Options{Patience: patience})
	if errors.Is(err, scan.ErrNoTopic) || errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	r := &reader{topic: topic, machine: subjects.NewMachine()}
	r.api = rest.New(rest.Options{Store: r})
	return client.New(client.Options{URLs: []string{"http://schemas"}, Transport: r, Timeout: loadTimeout})
}

// locate assumes the usual topic unless the broker names one. Old brokers lack the request.
func locate(ctx context.Context, cluster scan.Cluster, forTopic string) schemausage.Answer {
	req := kmsg.NewPtrDescribeClusterRequest()
	schemausage.Ask(req, forTopic)
	if resp, err := req.RequestWith(ctx, cluster); err == nil {
		if answer, found := schemausage.AnswerIn(resp); found {
			return answer
		}
	}
	return schemausage.Answer{Topic: usualTopic, MayRead: true}
}

// reader answers a client's requests within the process, with the registry's own REST API. It is
// the client's transport, and the store of the API.
type reader struct {
	topic *scan.Topic
	api   *rest.API

	mu      sync.Mutex // mu is held during each request.
	machine *subjects.Machine
	next    int64 // next is the first offset that the machine has not seen.
}

// RoundTrip first reads the topic up to its end, so that a schema is known as soon as it is used.
func (r *reader) RoundTrip(req *http.Request) (*http.Response, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.catchUp(req.Context()); err != nil {
		name := r.topic.Topic().Name
		return nil, fmt.Errorf("cannot read topic %s: %v; name the registry with --registry URL", name, scan.Denied(err, "Read", name))
	}
	answer := &response{status: http.StatusOK, header: http.Header{}}
	r.api.ServeHTTP(answer, req)
	return &http.Response{StatusCode: answer.status, Header: answer.header, Body: io.NopCloser(answer)}, nil
}

func (r *reader) catchUp(ctx context.Context) error {
	ranges, err := r.topic.Ranges(ctx, scan.Selection{Partitions: []int32{0}})
	if err != nil {
		return err
	}
	for i := range ranges {
		ranges[i].From = min(max(ranges[i].From, r.next), ranges[i].To)
	}
	_, err = r.topic.Forward(ctx, ranges, func(record *scan.Record) error {
		// The registry skips invalid records too.
		_ = r.machine.Apply(subjects.Record{Key: record.Key, Value: record.Value, Offset: record.Offset, TimestampMs: record.Timestamp})
		r.next = record.Offset + 1
		return nil
	})
	return err
}

func (r *reader) Current(context.Context) (*subjects.State, error) { return r.machine.State(), nil }

func (r *reader) Recent(ctx context.Context) (*subjects.State, error) { return r.Current(ctx) }

func (r *reader) Write(context.Context, func(*subjects.State) (subjects.Decision, error)) (*subjects.State, error) {
	return nil, errors.ErrUnsupported
}

// response is an http.ResponseWriter in memory.
type response struct {
	bytes.Buffer
	status int
	header http.Header
}

func (r *response) Header() http.Header { return r.header }

func (r *response) WriteHeader(status int) { r.status = status }
