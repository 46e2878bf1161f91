package server

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/broker/sequencer"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/zkadmin"
	"gregor/internal/config/jvm"
	"gregor/internal/protocol/request"
	"gregor/internal/registry/standalone"
	"gregor/internal/registry/store"
	zkclient "gregor/internal/zookeeper/client"
	"gregor/internal/zookeeper/secure"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// registryWarnInterval is how often a registry that waits for its brokers says why.
const registryWarnInterval = 5 * time.Second

// registryStore connects the store of a registry to the brokers.
type registryStore struct {
	settings *standalone.Settings
	java     jvm.Options
	log      *slog.Logger
	said     sync.Map // the warnings of the Kafka client that were logged

	kafka     *kgo.Client
	cluster   *store.Client
	store     *store.Store
	stop      context.CancelFunc // ends cluster.Follow
	following sync.WaitGroup
}

// open returns when the schemas are loaded. It fails only if the settings are wrong, or ctx ends.
// It waits even after a refused login or a missing ACL, because another service of the same stack
// may still have to create the user.
func (r *registryStore) open(ctx context.Context) error {
	if err := client.CheckProperties(r.settings.Client); err != nil {
		return fmt.Errorf("the settings kafkastore.*: %w", err)
	}
	if err := r.await(ctx, r.join); err != nil {
		return err
	}
	r.store = store.New(store.Options{
		NodeID: r.cluster.ID(), Topic: r.settings.Topic, Group: r.settings.Group, UnrelatedGroups: r.settings.UnrelatedGroups,
		Cluster: r.cluster, Logger: r.log,
	})
	ctx, r.stop = context.WithCancel(ctx)
	r.following.Go(func() { r.cluster.Follow(ctx) })
	return r.await(ctx, func(ctx context.Context) error {
		if _, err := r.store.Recent(ctx); err != nil {
			return request.Transient(err)
		}
		return nil
	})
}

func (r *registryStore) await(ctx context.Context, attempt func(context.Context) error) error {
	var warned time.Time
	return backoff.Retry(ctx, backoff.Backoff{First: 50 * time.Millisecond, Max: time.Second}, request.IsTransient, func() error {
		err := attempt(ctx)
		if request.IsTransient(err) && ctx.Err() == nil && time.Since(warned) >= registryWarnInterval {
			warned = time.Now()
			r.log.Warn("waiting for the brokers of the schema registry", "cause", err.Error())
		}
		return err
	})
}

// join makes one attempt to reach the topic, with a new client.
func (r *registryStore) join(ctx context.Context) error {
	r.close()
	addresses, err := r.bootstrap(ctx)
	if err != nil {
		return err
	}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(sequencer.ClientKey, 0)
	tryOnce := tool.Merge(r.settings.Client, map[string]string{"default.api.timeout.ms": "1"})
	r.kafka, err = client.New(tool.IO{Err: r}, addresses, tryOnce,
		kgo.MaxVersions(versions), kgo.SoftwareNameAndVersion(sequencer.ClientSoftware, tool.KafkaVersion), kgo.RequestRetries(2))
	if err != nil {
		return fmt.Errorf("kafkastore.bootstrap.servers: %w", err)
	}
	r.cluster = store.NewClient(store.ClientOptions{
		Topic: r.settings.Topic, ReplicationFactor: r.settings.ReplicationFactor, Follower: r.settings.Follower,
		Any: r.kafka, To: func(id int32) kmsg.Requestor { return r.kafka.Broker(int(id)) }, Logger: r.log,
	})
	if err := r.cluster.Join(ctx); err != nil {
		return request.Transient(client.WithoutAdvice(err))
	}
	return nil
}

func (r *registryStore) bootstrap(ctx context.Context) (string, error) {
	if len(r.settings.Bootstrap) > 0 {
		return strings.Join(r.settings.Bootstrap, ","), nil
	}
	dialer, err := secure.NewToolDialer(nil, r.java)
	if err == nil {
		_, _, err = zkclient.ParseConnectString(r.settings.ZooKeeper)
	}
	if err != nil {
		return "", fmt.Errorf("kafkastore.connection.url: %w", err)
	}
	addresses, err := zkadmin.Brokers(ctx, r.settings.ZooKeeper, dialer, r.settings.Client)
	if err != nil {
		return "", request.Transient(err)
	}
	return addresses, nil
}

// Write logs each warning of the Kafka client once.
func (r *registryStore) Write(line []byte) (int, error) {
	text := strings.TrimPrefix(strings.TrimSpace(string(line)), "WARN ")
	if _, isKnown := r.said.LoadOrStore(text, true); !isKnown {
		r.log.Warn("the client of kafkastore.* has a warning", "warning", text)
	}
	return len(line), nil
}

func (r *registryStore) close() {
	if r.store != nil {
		r.stop()
		r.store.Close()
		r.following.Wait()
	}
	if r.kafka != nil {
		client.Close(r.kafka)
		r.kafka = nil
	}
}
