package s3

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/credentials"
	"gregor/internal/storage/objstore/storetest"
	"gregor/test/kit"
	"gregor/test/kit/seaweed"
)

func open(t *testing.T, o Options) objstore.Store {
	t.Helper()
	s, err := New(o)
	kit.Must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

func TestOnS3OfSeaweedFS(t *testing.T) {
	t.Parallel()
	server := seaweed.Start(t)
	keys := credentials.Options{AccessKey: server.AccessKey, SecretKey: server.SecretKey}
	s := open(t, Options{Bucket: server.Bucket, Endpoint: server.Endpoint, Credentials: keys, PartBytes: MinPartBytes}).(*store)

	storetest.Run(t, s, MinPartBytes+1000)

	t.Run("AWrongBucketOrKeyIsRefusedWithItsCause", func(t *testing.T) {
		for cause, o := range map[string]Options{
			"the bucket does not exist": {Bucket: "other", Credentials: keys},
			"does not know the access key": {
				Bucket: server.Bucket, Credentials: credentials.Options{AccessKey: "x", SecretKey: "very-secret"},
			},
			"does not belong": {
				Bucket: server.Bucket, Credentials: credentials.Options{AccessKey: keys.AccessKey, SecretKey: "very-secret"},
			},
			"access is denied":      {Bucket: server.Bucket, Credentials: credentials.Options{Source: credentials.Anonymous}},
			"no usable credentials": {Bucket: server.Bucket},
		} {
			o.Endpoint = server.Endpoint
			_, _, err := open(t, o).Load(t.Context(), "k")
			wantError(t, err, true, cause)
		}
	})

	t.Run("OnlyOldUploadsAreAborted", func(t *testing.T) {
		for _, key := range []string{"ours/k", "theirs/k"} {
			var id string
			kit.Must(t, s.call(t.Context(), func(ctx context.Context, c *client) (err error) {
				id, err = c.NewMultipartUpload(ctx, server.Bucket, key, minio.PutObjectOptions{})
				return err
			}))
			_, err := s.sendPart(t.Context(), key, id, 1, []byte("part"))
			kit.Must(t, err)
		}
		for _, c := range []struct {
			prefix string
			before time.Duration
			want   int
		}{{"ours/", -time.Hour, 0}, {"ours/", time.Hour, 1}, {"ours/", time.Hour, 0}, {"theirs/", time.Hour, 1}} {
			got, err := s.AbortUploads(t.Context(), c.prefix, time.Now().Add(c.before))
			if err != nil || got != c.want {
				t.Errorf("%+v: got %d and %v", c, got, err)
			}
		}
	})

	t.Run("ListingsHaveMoreThanOnePage", func(t *testing.T) {
		kit.SoakOnly(t)
		const objects = 2100
		for i := range objects {
			kit.Must(t, put(t.Context(), s, fmt.Sprintf("many/%d/%04d", i%12, i), nil))
		}
		keys, err := storetest.Keys(t.Context(), s, "many/")
		if err != nil || len(keys) != objects {
			t.Fatalf("got %d keys and %v, want %d", len(keys), err, objects)
		}
		kit.Must(t, s.Delete(t.Context(), keys...))
		keys, err = storetest.Keys(t.Context(), s, "many/")
		if err != nil || len(keys) > 0 {
			t.Errorf("got %d keys and %v after their deletion", len(keys), err)
		}
	})
}

func TestTheCertificateOfTheStoreIsChecked(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { refuse(w, 404, "NoSuchKey") }))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	plain := httptest.NewServer(server.Config.Handler)
	defer plain.Close()
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	kit.Must(t, os.WriteFile(caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o644))
	env := map[string]string{"AWS_CA_BUNDLE": caFile, "AWS_ENDPOINT_URL": server.URL}

	for _, c := range []struct {
		o       Options
		refusal string
	}{
		{Options{Endpoint: server.URL}, "the certificate is not trusted"},
		{Options{Endpoint: strings.Replace(plain.URL, "http", "https", 1)}, "does not speak TLS"},
		{Options{Endpoint: strings.Replace(server.URL, "https", "http", 1)}, "check the endpoint, its scheme"},
		{Options{Endpoint: server.URL, CAFile: caFile}, ""},
		{Options{Endpoint: server.URL, SkipCertificateCheck: true}, ""},
		{Options{Endpoint: server.URL, Getenv: func(name string) string { return env[name] }}, ""},
	} {
		c.o.Bucket = "bucket"
		c.o.Credentials = credentials.Options{AccessKey: "access", SecretKey: "very-secret"}
		_, _, err := open(t, c.o).Load(t.Context(), "k")
		if c.refusal != "" {
			wantError(t, err, true, c.refusal)
		} else if !errors.Is(err, objstore.ErrNotFound) {
			t.Errorf("%+v: got %v, want the answer of the server", c.o, err)
		}
	}
}

func TestTheEnvironmentNamesTheEndpointUnlessItIsSet(t *testing.T) {
	env := map[string]string{"AWS_ENDPOINT_URL": "http://127.0.0.1:1", "AWS_ENDPOINT_URL_S3": "http://127.0.0.1:2/", "AWS_REGION": "eu-1"}
	for endpoint, want := range map[string]string{"": "http://127.0.0.1:2", "http://127.0.0.1:3": "http://127.0.0.1:3"} {
		s := open(t, Options{Bucket: "bucket", Endpoint: endpoint, Getenv: func(name string) string { return env[name] }}).(*store)
		if s.String() != "the bucket bucket at "+want || s.region != "eu-1" {
			t.Errorf("got %s in %s, want %s in eu-1", s, s.region, want)
		}
	}
}

func TestWrongOptionsAreRefusedWithoutTheirSecrets(t *testing.T) {
	for want, o := range map[string]Options{
		"not a valid bucket name": {Bucket: "a/b"},
		"must be a URL":           {Endpoint: "localhost:9000"},
		"has a user":              {Endpoint: "http://me:very-secret@localhost"},
		"must end after":          {Endpoint: "http://localhost/bucket"},
		"not a region":            {Region: "eu west"},
		"a part of an upload":     {PartBytes: MinPartBytes - 1},
		"is negative":             {CallTimeout: -1},
		"not a storage class":     {StorageClass: "A\nB"},
		"restored first":          {StorageClass: "GLACIER"},
		"has no certificate":      {CAFile: "doc.go"},
		"must be set together":    {Credentials: credentials.Options{SecretKey: "very-secret"}},
	} {
		if o.Bucket == "" {
			o.Bucket = "bucket"
		}
		_, err := New(o)
		wantError(t, err, false, want)
	}
}
