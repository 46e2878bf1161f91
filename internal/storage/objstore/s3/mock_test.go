package s3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/storage/objstore/credentials"
	"gregor/test/kit"
)

// mock is a small S3 whose connections are in memory, so that it runs on a simulated clock and no
// request can leave the test.
type mock struct {
	// intercept is called first for each request. It returns true if it has written the response.
	// It can call the serve method to get the mock's normal behavior.
	intercept func(w http.ResponseWriter, r *http.Request, number int) bool
	pageSize  int

	mu       sync.Mutex
	requests []string
	objects  map[string][]byte
	uploads  map[string]*mockUpload
}

type mockUpload struct {
	key   string
	began time.Time
	parts map[int][]byte
}

// startMock returns a store that is connected to a mock S3 server. Both are closed when the test
// ends. The store uses fixed credentials unless the options name a credentials file.
func startMock(t *testing.T, o Options) (*store, *mock) {
	t.Helper()
	m := &mock{pageSize: keysPerRequest, objects: map[string][]byte{}, uploads: map[string]*mockUpload{}}
	o.Bucket = cmp.Or(o.Bucket, "bucket")
	o.Endpoint = cmp.Or(o.Endpoint, "http://localhost")
	if o.Credentials.File == "" {
		o.Credentials = credentials.Options{AccessKey: "access", SecretKey: "very-secret"}
	}
	kit.Must(t, o.complete())
	transport, err := newTransports(o)
	kit.Must(t, err)
	listener := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	transport.store.DialContext = listener.dial
	transport.store.DialTLSContext = listener.dial
	server := &http.Server{Handler: m}
	go server.Serve(listener)
	s, err := newStore(o, transport)
	kit.Must(t, err)
	t.Cleanup(func() {
		s.Close()
		server.Close()
		time.Sleep(time.Minute) // advance the fake clock, so that sleeping handlers finish
	})
	return s, m
}

type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (l *pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case l.conns <- server:
		return client, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	close(l.closed)
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func (m *mock) count() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.requests)
}

func (m *mock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	m.mu.Lock()
	m.requests = append(m.requests, r.Method+" "+r.URL.String())
	number := len(m.requests)
	m.mu.Unlock()
	if m.intercept == nil || !m.intercept(w, r, number) {
		m.serve(w, r)
	}
}

func refuse(w http.ResponseWriter, status int, code string) bool {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>no</Message></Error>", code)
	return true
}

func etagOf(content []byte) string {
	sum := md5.Sum(content)
	return `"` + hex.EncodeToString(sum[:]) + `"`
}

func (m *mock) serve(w http.ResponseWriter, r *http.Request) {
	key := strings.TrimPrefix(r.URL.Path, "/bucket/")
	query := r.URL.Query()
	body, _ := io.ReadAll(r.Body)
	m.mu.Lock()
	object, exists := m.objects[key]
	if r.Method == http.MethodGet && exists {
		m.mu.Unlock()
		w.Header().Set("ETag", etagOf(object))
		http.ServeContent(w, r, "", time.Now(), bytes.NewReader(object))
		return
	}
	// The answer is sent after the lock has been released.
	var answer bytes.Buffer
	defer answer.WriteTo(w)
	defer m.mu.Unlock()
	match := r.Header.Get("If-Match")
	switch {
	case r.Method == http.MethodPut && r.Header.Get("Content-Md5") != md5Of(body):
		refuse(w, 400, "BadDigest")
	case query.Has("uploads") || query.Has("uploadId"):
		m.serveUpload(w, r, &answer, key, body)
	case query.Has("list-type"):
		m.list(&answer, query.Get("prefix"), max(query.Get("start-after"), query.Get("continuation-token")))
	case query.Has("delete"):
		var request struct {
			Keys []string `xml:"Object>Key"`
		}
		_ = xml.Unmarshal(body, &request)
		answer.WriteString("<DeleteResult>")
		for _, key := range request.Keys {
			delete(m.objects, key)
			fmt.Fprintf(&answer, "<Deleted><Key>%s</Key></Deleted>", escaped(key))
		}
		answer.WriteString("</DeleteResult>")
	case r.Method == http.MethodDelete:
		delete(m.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case !exists && (r.Method == http.MethodGet || match != ""):
		refuse(w, 404, "NoSuchKey")
	case match != "" && match != etagOf(object) || exists && r.Header.Get("If-None-Match") == "*":
		refuse(w, 412, "PreconditionFailed")
	default:
		m.objects[key] = body
		w.Header().Set("ETag", etagOf(body))
	}
}

func escaped(text string) string {
	var out strings.Builder
	_ = xml.EscapeText(&out, []byte(text))
	return out.String()
}

func (m *mock) list(answer io.Writer, prefix, after string) {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(m.objects)), func(key string) bool {
		return key <= after || !strings.HasPrefix(key, prefix)
	})
	fmt.Fprint(answer, "<ListBucketResult>")
	if len(keys) > m.pageSize {
		keys = keys[:m.pageSize]
		fmt.Fprintf(answer, "<IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>", escaped(keys[len(keys)-1]))
	}
	for _, key := range keys {
		fmt.Fprintf(answer, "<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified></Contents>",
			escaped(key), len(m.objects[key]), time.Now().Format(time.RFC3339))
	}
	fmt.Fprint(answer, "</ListBucketResult>")
}

func (m *mock) serveUpload(w http.ResponseWriter, r *http.Request, answer io.Writer, key string, body []byte) {
	query := r.URL.Query()
	id := query.Get("uploadId")
	upload := m.uploads[id]
	switch {
	case id == "" && r.Method == http.MethodPost:
		id = fmt.Sprintf("%04d", len(m.requests))
		m.uploads[id] = &mockUpload{key: key, began: time.Now(), parts: map[int][]byte{}}
		fmt.Fprintf(answer, "<InitiateMultipartUploadResult><UploadId>%s</UploadId></InitiateMultipartUploadResult>", id)
	case id == "": // ListMultipartUploads: return one upload per page, and ignore the prefix
		fmt.Fprint(answer, "<ListMultipartUploadsResult>")
		for _, id := range slices.Sorted(maps.Keys(m.uploads)) {
			if id > query.Get("upload-id-marker") {
				fmt.Fprintf(answer, "<IsTruncated>true</IsTruncated><NextUploadIdMarker>%[1]s</NextUploadIdMarker>"+
					"<Upload><UploadId>%[1]s</UploadId><Key>%s</Key><Initiated>%s</Initiated></Upload>",
					id, m.uploads[id].key, m.uploads[id].began.Format(time.RFC3339))
				break
			}
		}
		fmt.Fprint(answer, "</ListMultipartUploadsResult>")
	case upload == nil:
		refuse(w, 404, "NoSuchUpload")
	case r.Method == http.MethodPut:
		number, _ := strconv.Atoi(query.Get("partNumber"))
		upload.parts[number] = body
		w.Header().Set("ETag", `"part"`)
	case r.Method == http.MethodDelete:
		delete(m.uploads, id)
		w.WriteHeader(http.StatusNoContent)
	default:
		var request struct {
			Numbers []int `xml:"Part>PartNumber"`
		}
		_ = xml.Unmarshal(body, &request)
		m.objects[key] = nil
		for _, number := range request.Numbers {
			m.objects[key] = append(m.objects[key], upload.parts[number]...)
		}
		delete(m.uploads, id)
		fmt.Fprint(answer, "<CompleteMultipartUploadResult><Bucket>bucket</Bucket></CompleteMultipartUploadResult>")
	}
}
