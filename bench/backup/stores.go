package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"gregor/bench/harness"
	"gregor/test/kit/seaweed"

	"github.com/minio/minio-go/v7"
)

// store is where the backups and the plain copies go. It shares no code with gregor's stores.
type store interface {
	url(folder string) string
	// environment returns the variables that the command needs.
	environment() []string
	upload(ctx context.Context, file, key string) error
	download(ctx context.Context, key, file string) error
	// sizes returns the size of each object below a folder, by its key.
	sizes(ctx context.Context, folder string) (map[string]int64, error)
	remove(ctx context.Context, folder string) error
}

// directory is a store on the local disk.
type directory string

func (d directory) path(key string) string { return filepath.Join(string(d), key) }

func (d directory) url(folder string) string { return "file://" + d.path(folder) }

func (d directory) environment() []string { return nil }

func (d directory) upload(_ context.Context, file, key string) error {
	return copyFile(file, d.path(key))
}

func (d directory) download(_ context.Context, key, file string) error {
	return copyFile(d.path(key), file)
}

func (d directory) sizes(_ context.Context, folder string) (map[string]int64, error) {
	return fileSizes(d.path(folder))
}

func (d directory) remove(_ context.Context, folder string) error {
	return os.RemoveAll(d.path(folder))
}

// fileSizes returns the size of each file below a directory, by its path.
func fileSizes(dir string) (map[string]int64, error) {
	sizes := map[string]int64{}
	return sizes, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		if err == nil && !info.IsDir() {
			sizes[path] = info.Size()
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil // A broker removes its temporary files.
		}
		return err
	})
}

// copyFile copies within the kernel, as cp does.
func copyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	return writeFile(to, source)
}

func writeFile(path string, content io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Sync(), file.Close())
}

// bucket is a store in SeaweedFS.
type bucket struct {
	server  *seaweed.Server
	process *harness.Process
	client  *minio.Client
}

// startBucket starts SeaweedFS on the eight ports from port on. The suite has a network of its own,
// so they are free.
func startBucket(ctx context.Context, dir string, port int) (*bucket, error) {
	b := &bucket{server: seaweed.New(dir, func() int {
		port += 2
		return port - 2
	})}
	cmd, err := b.server.Command()
	if err != nil {
		return nil, err
	}
	cmd.Args = append(cmd.Args, "-master.volumeSizeLimitMB=1024")
	if b.client, err = b.server.Client(); err != nil {
		return nil, err
	}
	if b.process, err = harness.StartProcess(cmd, dir); err != nil {
		return nil, err
	}
	if err := b.process.Await(ctx, func(context.Context) error { return b.server.Probe(b.client) }); err != nil {
		b.stop()
		return nil, fmt.Errorf("start SeaweedFS: %w", err)
	}
	return b, nil
}

func (b *bucket) stop() {
	b.process.Kill()
	b.server.RemoveSockets()
}

func (b *bucket) url(folder string) string {
	return fmt.Sprintf("s3://%s/%s?endpoint=%s", b.server.Bucket, folder, b.server.Endpoint)
}

func (b *bucket) environment() []string { return b.server.Env() }

// upload sends a file in one request, and computes no checksum.
func (b *bucket) upload(ctx context.Context, file, key string) error {
	options := minio.PutObjectOptions{DisableMultipart: true, DisableContentSha256: true}
	_, err := b.client.FPutObject(ctx, b.server.Bucket, key, file, options)
	return err
}

func (b *bucket) download(ctx context.Context, key, file string) error {
	body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.server.Bucket, key, minio.GetObjectOptions{})
	if err != nil {
		return err
	}
	defer body.Close()
	return writeFile(file, body)
}

func (b *bucket) sizes(ctx context.Context, folder string) (map[string]int64, error) {
	sizes := map[string]int64{}
	for object := range b.client.ListObjectsIter(ctx, b.server.Bucket, minio.ListObjectsOptions{Prefix: folder + "/", Recursive: true}) {
		if object.Err != nil {
			return nil, object.Err
		}
		sizes[object.Key] = object.Size
	}
	return sizes, nil
}

func (b *bucket) remove(ctx context.Context, folder string) error {
	sizes, err := b.sizes(ctx, folder)
	for key := range sizes {
		err = errors.Join(err, b.client.RemoveObject(ctx, b.server.Bucket, key, minio.RemoveObjectOptions{}))
	}
	return err
}
