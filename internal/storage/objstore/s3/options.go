package s3

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"gregor/internal/auth/proxy"
	"gregor/internal/base/memory"
	"gregor/internal/storage/objstore/credentials"
)

// The sizes of the parts of an upload.
const (
	MinPartBytes     = 5 << 20
	MaxPartBytes     = 1<<31 - 1
	DefaultPartBytes = 16 << 20
)

const (
	defaultUploadBytes  = 128 << 20
	defaultStallTimeout = 30 * time.Second
	defaultRegion       = "us-east-1"
)

// Addressing selects whether the bucket name goes into the host or the path of a request's URL.
type Addressing int

// The kinds of addressing.
const (
	Automatic   Addressing = iota // VirtualHost for Amazon, Google and Aliyun, else PathStyle
	PathStyle                     // https://host/bucket/key
	VirtualHost                   // https://bucket.host/key, if the bucket name is valid in a host name
)

// Options describe a bucket. Only Bucket is needed.
type Options struct {
	Bucket string
	// Endpoint is a URL without a path. It defaults to AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL or
	// Amazon's endpoint, in that order.
	Endpoint string
	// Region is the bucket's region. It defaults to the region in the endpoint's name, AWS_REGION,
	// AWS_DEFAULT_REGION or us-east-1, in that order. A default is replaced if S3 responds that the
	// bucket is in another region.
	Region     string
	Addressing Addressing

	Credentials credentials.Options
	// Getenv reads the environment, as os.Getenv does. If it is nil, the store uses no environment
	// variables, no AWS profile and no IAM role of the machine.
	Getenv func(name string) string

	// CAFile is a PEM file with the only certificate authorities to trust. It defaults to
	// AWS_CA_BUNDLE. Without either, the system's authorities are trusted.
	CAFile string
	// Handshake, if not nil, performs the TLS handshakes when no CA file is configured.
	Handshake proxy.Handshake
	// SkipCertificateCheck accepts any TLS certificate from the S3 server. The certificate of the
	// service that issues credentials (STS) is still verified.
	SkipCertificateCheck bool
	Proxy                *proxy.Routes // If Proxy is nil, all connections are direct.

	// StorageClass applies to objects written with Put. Objects written with Swap are small and
	// change often, so they get the bucket's default class.
	StorageClass string
	// PartBytes is the size of the parts of an upload; 0 is DefaultPartBytes. Each part is sent
	// with its MD5, which the store checks.
	PartBytes int64
	// UploadBytes limits the memory that all uploads together use for parts, but always allows one
	// part. The default is 128 MiB.
	UploadBytes int64

	// CallTimeout limits a request including its retries, and AttemptTimeout limits one attempt.
	// Zero means no limit. For Get, both apply only until the response header arrives.
	CallTimeout, AttemptTimeout time.Duration
	// StallTimeout aborts an attempt or a download that makes no progress for this long. The
	// default is 30 s.
	StallTimeout time.Duration
}

var (
	regionPattern       = regexp.MustCompile(`^[\w.-]{1,64}$`)
	storageClassPattern = regexp.MustCompile(`^[\w-]{0,64}$`)
)

func (o *Options) env(name string) string {
	if o.Getenv == nil {
		return ""
	}
	return strings.TrimSpace(o.Getenv(name))
}

// complete checks the options, and fills in the defaults of all but the region.
func (o *Options) complete() error {
	o.Endpoint = cmp.Or(o.Endpoint, o.env("AWS_ENDPOINT_URL_S3"), o.env("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com")
	o.CAFile = cmp.Or(o.CAFile, o.env("AWS_CA_BUNDLE"))
	o.PartBytes = cmp.Or(o.PartBytes, DefaultPartBytes)
	o.UploadBytes = cmp.Or(o.UploadBytes, memory.Fit[int64](defaultUploadBytes))
	o.StallTimeout = cmp.Or(o.StallTimeout, defaultStallTimeout)
	if o.StorageClass == "STANDARD" {
		o.StorageClass = "" // STANDARD is the default, and some servers refuse the header.
	}
	if err := s3utils.CheckValidBucketName(o.Bucket); err != nil {
		return fmt.Errorf("%.80q is not a valid bucket name: it needs 3 to 63 letters, digits, dots and hyphens", o.Bucket)
	}
	switch {
	case o.PartBytes < MinPartBytes || o.PartBytes > MaxPartBytes:
		return fmt.Errorf("a part of an upload must have %d to %d bytes, not %d", MinPartBytes, MaxPartBytes, o.PartBytes)
	case o.CallTimeout < 0 || o.AttemptTimeout < 0 || o.StallTimeout < 0:
		return fmt.Errorf("a timeout of the bucket %s is negative", o.Bucket)
	case !storageClassPattern.MatchString(o.StorageClass):
		return fmt.Errorf("%.80q is not a storage class", o.StorageClass)
	case o.StorageClass == "GLACIER" || o.StorageClass == "DEEP_ARCHIVE":
		return fmt.Errorf("consumers could not read objects of the storage class %s, which must be restored first; "+
			"choose one with instant access, such as STANDARD_IA or GLACIER_IR", o.StorageClass)
	}
	return nil
}

// parseEndpoint parses and validates the endpoint URL. Its errors quote no part of the URL that
// could be a password.
func parseEndpoint(text string) (*url.URL, error) {
	endpoint, err := url.Parse(text)
	switch {
	case err != nil || endpoint.Hostname() == "" || endpoint.Scheme != "http" && endpoint.Scheme != "https":
		return nil, fmt.Errorf("the endpoint of S3 must be a URL such as https://s3.example.com:9000")
	case endpoint.User != nil:
		return nil, fmt.Errorf("the endpoint of S3 at %s has a user in its URL; set the keys separately", endpoint.Host)
	case strings.Trim(endpoint.Path, "/") != "" || endpoint.RawQuery != "" || endpoint.Fragment != "":
		return nil, fmt.Errorf("the endpoint of S3 must end after %s://%s; set the bucket and the prefix separately",
			endpoint.Scheme, endpoint.Host)
	}
	return &url.URL{Scheme: endpoint.Scheme, Host: endpoint.Host}, nil
}

// lookup chooses between path-style and virtual-host addressing. If the bucket name cannot be part
// of a host name, it chooses path-style even if VirtualHost is configured. For example, a name with
// dots fails over HTTPS, because a certificate for *.host does not cover it. Amazon's SDK has the
// same fallback, and settings written for Aiven's plugin may rely on it.
func (o *Options) lookup(endpoint *url.URL) minio.BucketLookupType {
	isLabel := s3utils.CheckValidBucketNameStrict(o.Bucket) == nil
	lacksCertificate := endpoint.Scheme == "https" && strings.Contains(o.Bucket, ".")
	isAddress := net.ParseIP(endpoint.Hostname()) != nil
	switch {
	case o.Addressing == PathStyle || !isLabel || lacksCertificate || isAddress:
		return minio.BucketLookupPath
	case o.Addressing == VirtualHost:
		return minio.BucketLookupDNS
	}
	return minio.BucketLookupAuto
}

// firstRegion returns the region for the first request.
func (o *Options) firstRegion(endpoint *url.URL) (string, error) {
	region := cmp.Or(o.Region, s3utils.GetRegionFromURL(*endpoint), o.env("AWS_REGION"), o.env("AWS_DEFAULT_REGION"), defaultRegion)
	if !regionPattern.MatchString(region) {
		return "", fmt.Errorf("%.80q is not a region, such as eu-west-1", region)
	}
	return region, nil
}
