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

// Addressing says where a request names the bucket.
type Addressing int

// The kinds of addressing.
const (
	Automatic   Addressing = iota // VirtualHost for Amazon, Google and Aliyun, else PathStyle
	PathStyle                     // https://host/bucket/key
	VirtualHost                   // https://bucket.host/key, if that can be the name of a host
)

// Options describe a bucket. Only Bucket is needed.
type Options struct {
	Bucket string
	// Endpoint is a URL without a path. If it is empty, AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL counts, or else Amazon's address.
	Endpoint string
	// Region, if it is empty, begins as AWS_REGION, AWS_DEFAULT_REGION or us-east-1, and then follows what the store says of the bucket.
	Region     string
	Addressing Addressing

	Credentials credentials.Options
	// Getenv reads the environment, as os.Getenv does. If it is nil, no variable, no profile and no role of the machine is used.
	Getenv func(name string) string

	// CAFile has the only authorities to trust, as PEM. If it is empty, AWS_CA_BUNDLE counts, or else the authorities of the system.
	CAFile string
	// Handshake, if it is not nil, makes the connections over TLS for which there is no such file.
	Handshake proxy.Handshake
	// SkipCertificateCheck trusts any certificate of the store. That of a token service is still checked.
	SkipCertificateCheck bool
	Proxy                *proxy.Routes // nil reaches every host directly

	// StorageClass is for the objects of Put. Those of Swap are small and change often, so they get the bucket's default.
	StorageClass string
	// PartBytes is the size of the parts of an upload; 0 is DefaultPartBytes. Each part is sent with its MD5, which the store checks.
	PartBytes int64
	// UploadBytes limits the memory for parts, of all uploads together; 0 is 128 MiB. One part always has room.
	UploadBytes int64

	// CallTimeout limits one request with all of its tries, and AttemptTimeout one try; 0 is no limit. For Get they end with the header
	// of the answer.
	CallTimeout, AttemptTimeout time.Duration
	// StallTimeout ends a try or a body that makes no progress; 0 is 30 s.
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
	o.UploadBytes = cmp.Or(o.UploadBytes, defaultUploadBytes)
	o.StallTimeout = cmp.Or(o.StallTimeout, defaultStallTimeout)
	if o.StorageClass == "STANDARD" {
		o.StorageClass = "" // some servers refuse the header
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

// parseEndpoint quotes no part of the text that could be a password.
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

// lookup returns where requests name the bucket. Amazon's SDK also uses the path where the host cannot have the name, so the settings
// of Aiven's plugin may ask for VirtualHost there. A certificate for *.host does not cover a bucket with dots.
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
