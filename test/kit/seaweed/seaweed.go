// Package seaweed starts SeaweedFS, a real server for S3, for tests. It is apart from package kit,
// so that only the tests that need a client for S3 link one.
package seaweed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/test/kit"
)

// parts names the servers inside one SeaweedFS process. Each uses two ports.
var parts = []string{"s3", "master", "volume", "filer"}

// Server listens on the loopback address. It takes about 17 s to start, nearly all of them idle. So
// cases share one and use different prefixes, and their test runs in parallel with others.
type Server struct {
	Endpoint             string // http://127.0.0.1:PORT
	Bucket               string // the bucket that Start has created
	Region               string
	AccessKey, SecretKey string
	Process              *kit.Process

	dir   string
	ports []int
}

// Start starts a server with an empty bucket, and stops it when the test ends. It returns once the
// server accepts writes without a delay.
//
// Start skips the test outside `make s3`, so that `make test` needs nothing but Go. The test must
// have "OnS3" in its name, because that is how `make s3` selects it.
func Start(t testing.TB) *Server {
	t.Helper()
	if os.Getenv("GREGOR_S3") == "" {
		if !strings.Contains(t.Name(), "OnS3") {
			t.Fatal("make s3 would not run this test: put OnS3 into its name")
		}
		t.Skip("needs SeaweedFS: run make s3")
	}
	s := New(t.TempDir(), func() int { return kit.FreePort(t) })
	t.Cleanup(s.RemoveSockets)
	s.Restart(t)
	return s
}

// New describes a server, and does not start it. It is for programs that are not tests. freePort
// returns the first of two free ports.
func New(dir string, freePort func() int) *Server {
	s := &Server{Bucket: "bucket", Region: "us-east-1", AccessKey: "test-access-key", SecretKey: "test-secret-key", dir: dir}
	for range parts {
		s.ports = append(s.ports, freePort())
	}
	s.Endpoint = fmt.Sprintf("http://127.0.0.1:%d", s.ports[0])
	return s
}

// Env returns the environment variables that make a broker or a tool use this server and no other
// endpoint.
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

// Command returns the command that runs the server, with room for about 2 GB.
func (s *Server) Command() (*exec.Cmd, error) {
	path, err := program()
	if err != nil {
		return nil, err
	}
	args := []string{"server", "-dir=" + s.dir, "-ip=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
		"-master.volumeSizeLimitMB=64", "-volume.max=30", "-s3", "-s3.port.iceberg=0"}
	for i, part := range parts {
		args = append(args, fmt.Sprintf("-%s.port=%d", part, s.ports[i]), fmt.Sprintf("-%s.port.grpc=%d", part, s.ports[i]+1))
	}
	cmd := exec.Command(path, args...)
	cmd.Dir = s.dir
	cmd.Env = []string{"HOME=" + s.dir, "AWS_ACCESS_KEY_ID=" + s.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s.SecretKey}
	return cmd, nil
}

// Client returns a client of the server.
func (s *Server) Client() (*minio.Client, error) {
	return minio.New(fmt.Sprintf("127.0.0.1:%d", s.ports[0]),
		&minio.Options{Creds: credentials.NewStaticV4(s.AccessKey, s.SecretKey, ""), Region: s.Region, MaxRetries: 1})
}

// Restart starts the server again after Process.Kill, with the same address and directory.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	cmd, err := s.Command()
	if err != nil {
		t.Fatal(err)
	}
	s.Process = kit.StartProcess(t, cmd)

	client, err := s.Client()
	if err != nil {
		t.Fatal(err)
	}
	kit.Eventually(t, func() error {
		select {
		case <-s.Process.Done():
			t.Fatalf("SeaweedFS has ended:\n%s", s.endOfLog())
		default:
		}
		if err := s.Probe(client); err != nil {
			return fmt.Errorf("%w\n%s", err, s.endOfLog())
		}
		return nil
	})
}

// Probe creates the bucket, and writes twice. SeaweedFS takes the first write at once, and holds
// all further ones until its master has run for 15 s.
func (s *Server) Probe(client *minio.Client) error {
	ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
	defer cancel()
	exists, err := client.BucketExists(ctx, s.Bucket)
	if err == nil && !exists {
		err = client.MakeBucket(ctx, s.Bucket, minio.MakeBucketOptions{})
	}
	if err != nil {
		return err
	}
	for range 2 {
		if _, err := client.PutObject(ctx, s.Bucket, "probe", strings.NewReader("x"), 1, minio.PutObjectOptions{}); err != nil {
			return err
		}
	}
	return client.RemoveObject(ctx, s.Bucket, "probe", minio.RemoveObjectOptions{})
}

// program finds the program weed on the PATH, or where .ci/run installs it.
func program() (string, error) {
	home, _ := os.UserHomeDir()
	for _, name := range []string{"weed", filepath.Join(home, ".cache/gregor/seaweedfs/bin/weed")} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", errors.New("this needs SeaweedFS: micromamba create -y -p ~/.cache/gregor/seaweedfs -c conda-forge seaweedfs")
}

// RemoveSockets removes the files that SeaweedFS leaves in /tmp when it is killed. They are named
// after its ports.
func (s *Server) RemoveSockets() {
	for i, part := range parts {
		_ = os.Remove(fmt.Sprintf("/tmp/seaweedfs-%s-%d.sock", part, s.ports[i]))
		_ = os.Remove(fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%d.sock", part, s.ports[i]+1))
	}
}

func (s *Server) endOfLog() string {
	text := s.Process.Out.String()
	return text[max(len(text)-4000, 0):]
}
