package tiered

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/test/kit"
	"gregor/test/kit/seaweed"
)

// store is a cluster's remote store: either a prefix in an S3 bucket, or a local directory.
type store struct {
	s3     *seaweed.Server
	prefix string // without a slash
	// dir is the local directory that is used if s3 is nil.
	dir string
}

// url returns the remote.log.storage.url setting for this store. Apart from it, a broker only needs
// the environment variables from the env method.
func (s store) url() string {
	if s.s3 == nil {
		return "remote.log.storage.url=file://" + s.dir
	}
	return "remote.log.storage.url=s3://" + s.s3.Bucket + "/" + s.prefix
}

func (s store) env() []string {
	if s.s3 == nil {
		return nil
	}
	return s.s3.Env()
}

// pluginSettings returns the settings that configure this store for Apache Kafka with Aiven's
// tiered storage plugin.
func (s store) pluginSettings() []string {
	return []string{
		"remote.log.storage.system.enable=true",
		"remote.log.storage.manager.class.name=io.aiven.kafka.tieredstorage.RemoteStorageManager",
		"rsm.config.chunk.size=4096",
		"rsm.config.compression.enabled=true",
		"rsm.config.key.prefix=" + s.prefix + "/",
		"rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage",
		"rsm.config.storage.s3.bucket.name=" + s.s3.Bucket,
		"rsm.config.storage.s3.region=" + s.s3.Region,
		"rsm.config.storage.s3.endpoint.url=" + s.s3.Endpoint,
		"rsm.config.storage.s3.path.style.access.enabled=true",
		"rsm.config.storage.aws.access.key.id=" + s.s3.AccessKey,
		"rsm.config.storage.aws.secret.access.key=" + s.s3.SecretKey,
	}
}

// keys lists the objects of a topic.
func (s store) keys(t *testing.T, topic string) []string {
	t.Helper()
	if s.s3 == nil {
		files, err := filepath.Glob(filepath.Join(s.dir, topic+"-*", "*", "*"))
		kit.Must(t, err)
		return slices.DeleteFunc(files, func(name string) bool { return strings.Contains(name, ".gregor-upload-") })
	}
	client, err := minio.New(strings.TrimPrefix(s.s3.Endpoint, "http://"),
		&minio.Options{Creds: credentials.NewStaticV4(s.s3.AccessKey, s.s3.SecretKey, ""), Region: s.s3.Region})
	kit.Must(t, err)
	var keys []string
	options := minio.ListObjectsOptions{Prefix: s.prefix + "/" + topic + "-", Recursive: true}
	for object := range client.ListObjects(kit.Context(t), s.s3.Bucket, options) {
		kit.Must(t, object.Err)
		keys = append(keys, object.Key)
	}
	return keys
}

// What a proxy does with a request.
const (
	passes int32 = iota
	throttles
	hangs
)

// proxy is an HTTP proxy between a broker and the S3 server. A test can make it throttle or hold
// requests.
type proxy struct {
	endpoint string
	mode     atomic.Int32
	stopped  atomic.Int64 // the number of requests that the proxy has blocked
	resume   chan struct{}
}

func startProxy(t *testing.T, s3 *seaweed.Server) *proxy {
	target, err := url.Parse(s3.Endpoint)
	kit.Must(t, err)
	// This proxy keeps the Host header, which is part of the S3 request signature.
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.ErrorLog = log.New(io.Discard, "", 0)
	p := &proxy{resume: make(chan struct{})}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch p.mode.Load() {
		case passes:
			forward.ServeHTTP(w, r)
			return
		case hangs:
			p.stopped.Add(1)
			select {
			case <-p.resume:
			case <-t.Context().Done():
			}
		default:
			p.stopped.Add(1)
		}
		http.Error(w, "<Error><Code>SlowDown</Code><Message>Reduce your request rate.</Message></Error>", http.StatusServiceUnavailable)
	}))
	t.Cleanup(server.Close)
	p.endpoint = server.URL
	return p
}

// reopen makes the proxy forward requests again. The requests that it was holding fail.
func (p *proxy) reopen() {
	p.mode.Store(passes)
	close(p.resume)
}
