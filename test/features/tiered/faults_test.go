package tiered

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/test/kit"
	"gregor/test/kit/seaweed"
)

// storeDown tests a remote store that throttles or hangs. The broker must still accept, serve and
// retain local records, and must be able to restart. Reads of remote records wait. When the store
// recovers, all pending segments are uploaded.
func storeDown(t *testing.T, s3 *seaweed.Server) {
	between := startProxy(t, s3)
	c := &cluster{store: store{s3: s3, prefix: "down"}}
	c.add(t, 1, kit.Options{Env: append(s3.Env(), "AWS_ENDPOINT_URL_S3="+between.endpoint), Extra: []string{c.store.url()}})
	p := c.newTopic(t, "waiting", onlyFirst)
	localStart := p.offload()

	for _, mode := range []int32{throttles, hangs} {
		before := between.stopped.Load()
		between.mode.Store(mode)
		p.fill(someSegments)
		if size, err := p.fetch(1, 0); size > 0 || err != nil && !kerr.IsRetriable(err) {
			t.Errorf("a remote read returns %d bytes and %v, want no records and no error that ends a consumer", size, err)
		}
		kit.Until(t, "a request has met the fault", func() bool { return between.stopped.Load() > before })
		p.awaitFetch(1, localStart)
	}
	kit.Must(t, c.broker(1).Stop())
	c.broker(1).Restart(t)
	p.fill(1)
	c.broker(1).Kill()
	c.broker(1).Restart(t)
	p.wantOffset("the start", earliest, 0)
	p.wantOffset("the local start while nothing can be copied", earliestLocal, localStart)

	between.reopen()
	p.awaitOffloaded()
	p.wantRecordsFrom(0)
}

// wrongBucketOrKey starts brokers with a wrong bucket name or wrong credentials. Each broker must
// log the cause, and must not log the secret key.
func wrongBucketOrKey(t *testing.T, s3 *seaweed.Server) {
	const wrongSecret = "not-the-secret"
	for _, c := range []struct{ bucket, env, cause string }{
		{"no-such-bucket", "", `(?i)no-such-bucket.*(does not exist|NoSuchBucket)`},
		{s3.Bucket, "AWS_SECRET_ACCESS_KEY=" + wrongSecret, `(?i)secret|SignatureDoesNotMatch`},
		{s3.Bucket, "AWS_ACCESS_KEY_ID=nobody", `(?i)access key|InvalidAccessKeyId`},
	} {
		env := s3.Env()
		if c.env != "" {
			env = append(env, c.env)
		}
		broker := kit.Start(t, kit.Options{Env: env, Extra: []string{fmt.Sprintf("remote.log.storage.url=s3://%s/wrong", c.bucket)}})
		kit.AwaitMatch(t, broker.Log, `(ERROR|WARN).*(`+c.cause+`)`)
		if text := broker.Log(); strings.Contains(text, wrongSecret) || strings.Contains(text, s3.SecretKey) {
			t.Errorf("the log has a secret key:\n%s", text)
		}
		broker.Kill()
	}
}
