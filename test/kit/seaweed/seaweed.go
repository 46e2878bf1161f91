// Package seaweed starts SeaweedFS, a real server for S3, for tests. It is apart from package kit, so that only the tests that need a
// client for S3 link one.
package seaweed

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/test/kit"
)

// Server listens on the loopback address. It takes some seconds to start, so cases share one, and use different prefixes.
type Server struct {
	Endpoint             string // http://127.0.0.1:PORT
	Bucket               string // it exists
	Region               string
	AccessKey, SecretKey string
	Process              *kit.Process

	dir   string
	ports []int
}

// Start starts a server with an empty bucket, and ends it with the test. It returns when the server has stored an object.
func Start(t testing.TB) *Server {
	t.Helper()
	s := &Server{Bucket: "bucket", Region: "us-east-1", AccessKey: "test-access-key", SecretKey: "test-secret-key", dir: t.TempDir()}
	for range 4 {
		s.ports = append(s.ports, kit.FreePort(t))
	}
	s.Endpoint = fmt.Sprintf("http://127.0.0.1:%d", s.ports[0])
	s.Restart(t)
	return s
}

// Env returns the variables that lead a broker or a tool to the server, and to nothing else.
func (s *Server) Env() []string {
	return []string{
		"AWS_ENDPOINT_URL_S3=" + s.Endpoint,
		"AWS_REGION=" + s.Region,
		"AWS_ACCESS_KEY_ID=" + s.AccessKey,
		"AWS_SECRET_ACCESS_KEY=" + s.SecretKey,
		"AWS_SESSION_TOKEN=",
		"AWS_EC2_METADATA_DISABLED=true",
	}
}

// Restart starts the server again after Process.Kill, with the same address and directory.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	args := []string{"server", "-dir=" + s.dir, "-ip=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
		"-master.volumeSizeLimitMB=64", "-volume.max=30", "-s3", "-s3.port.iceberg=0"}
	for i, part := range []string{"s3", "master", "volume", "filer"} {
		args = append(args, fmt.Sprintf("-%s.port=%d", part, s.ports[i]), fmt.Sprintf("-%s.port.grpc=%d", part, s.ports[i]+1))
	}
	cmd := exec.Command(program(t), args...)
	cmd.Dir = s.dir
	cmd.Env = []string{"HOME=" + s.dir, "AWS_ACCESS_KEY_ID=" + s.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s.SecretKey}
	s.Process = kit.StartProcess(t, cmd)

	client, err := minio.New(fmt.Sprintf("127.0.0.1:%d", s.ports[0]),
		&minio.Options{Creds: credentials.NewStaticV4(s.AccessKey, s.SecretKey, ""), Region: s.Region, MaxRetries: 1})
	if err != nil {
		t.Fatal(err)
	}
	kit.Eventually(t, func() error {
		select {
		case <-s.Process.Done():
			t.Fatalf("SeaweedFS has ended:\n%s", s.endOfLog())
		default:
		}
		if err := s.probe(client); err != nil {
			return fmt.Errorf("%w\n%s", err, s.endOfLog())
		}
		return nil
	})
}

// probe creates the bucket, and stores an object that is too large for SeaweedFS to keep in its directory of names.
func (s *Server) probe(client *minio.Client) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	exists, err := client.BucketExists(ctx, s.Bucket)
	if err == nil && !exists {
		err = client.MakeBucket(ctx, s.Bucket, minio.MakeBucketOptions{})
	}
	if err != nil {
		return err
	}
	content := make([]byte, 512<<10)
	if _, err := client.PutObject(ctx, s.Bucket, "probe", bytes.NewReader(content), int64(len(content)), minio.PutObjectOptions{}); err != nil {
		return err
	}
	return client.RemoveObject(ctx, s.Bucket, "probe", minio.RemoveObjectOptions{})
}

// program finds the program weed on the PATH, or where .ci/run installs it.
func program(t testing.TB) string {
	t.Helper()
	home, _ := os.UserHomeDir()
	for _, name := range []string{"weed", filepath.Join(home, ".cache/gregor/seaweedfs/bin/weed")} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Fatal("this test needs SeaweedFS: micromamba create -y -p ~/.cache/gregor/seaweedfs -c conda-forge seaweedfs")
	return ""
}

func (s *Server) endOfLog() string {
	text := s.Process.Out.String()
	return text[max(len(text)-4000, 0):]
}
