package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"

	"gregor/internal/config"
	"gregor/internal/storage/objstore"
)

// The settings of Aiven's plugin that say where the objects are.
const (
	backendKey  = "rsm.config.storage.backend.class"
	rootKey     = "rsm.config.storage.root"
	bucketKey   = "rsm.config.storage.s3.bucket.name"
	regionKey   = "rsm.config.storage.s3.region"
	endpointKey = "rsm.config.storage.s3.endpoint.url"
	prefixKey   = "rsm.config.key.prefix"
)

// These are the supported storage backends of Aiven's plugin.
const (
	s3Backend        = "io.aiven.kafka.tieredstorage.storage.s3.S3Storage"
	directoryBackend = "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage"
)

// location is a directory or a bucket, and a prefix in it.
type location struct {
	directory        string
	bucket           string
	region, endpoint string
	prefix           string
}

// locate returns the location of a URL, or without one that of the settings, and validates its
// prefix.
func locate(plugins *config.Values, url string) (at location, err error) {
	if url == "" {
		at, err = locateStore(plugins)
	} else if at, err = parseURL(url); err != nil {
		err = fmt.Errorf("the URL of the store is not valid: %w", err)
	}
	at.region = cmp.Or(at.region, plugins.String(regionKey))
	at.endpoint = cmp.Or(at.endpoint, plugins.String(endpointKey))
	if err != nil {
		return location{}, err
	}
	if err := objstore.CheckKey(at.prefix + "topic"); err != nil {
		return location{}, fmt.Errorf("%q cannot be the prefix of the objects in a store: %w", at.prefix, err)
	}
	return at, nil
}

// texts provides setting values, from this broker's configuration or from another broker's
// DescribeConfigs response.
type texts interface {
	Has(name string) bool
	String(name string) string
}

func locateStore(plugins texts) (location, error) {
	if !plugins.Has(config.StoreURLKey) {
		return pluginLocation(plugins)
	}
	at, err := parseURL(plugins.String(config.StoreURLKey))
	if err != nil {
		return location{}, fmt.Errorf("%s: %w", config.StoreURLKey, err)
	}
	// Refuse settings of Aiven's plugin that specify a part of the location which the URL already
	// gives. If one value won silently, brokers with the same properties file could use different
	// stores, or lose access to older segments.
	for _, twice := range []struct {
		key   string
		inURL bool
	}{
		{backendKey, true},
		{rootKey, true},
		{bucketKey, true},
		{prefixKey, true},
		{regionKey, at.region != ""},
		{endpointKey, at.endpoint != ""},
	} {
		if twice.inURL && plugins.String(twice.key) != "" {
			return location{}, fmt.Errorf("both %s and %s say where the store is; remove one of them", config.StoreURLKey, twice.key)
		}
	}
	at.region = cmp.Or(at.region, plugins.String(regionKey))
	at.endpoint = cmp.Or(at.endpoint, plugins.String(endpointKey))
	return at, nil
}

// pluginLocation returns the store location from the settings of Aiven's plugin. The key prefix is
// used unchanged, even if it does not end with '/'.
func pluginLocation(plugins texts) (location, error) {
	at := location{prefix: plugins.String(prefixKey)}
	var needed string
	switch backend := plugins.String(backendKey); backend {
	case directoryBackend:
		needed = rootKey
		at.directory = plugins.String(rootKey)
	case s3Backend:
		needed = bucketKey
		at.bucket = plugins.String(bucketKey)
		at.region = plugins.String(regionKey)
		at.endpoint = plugins.String(endpointKey)
	case "":
		return location{}, fmt.Errorf("tiered storage needs a store: set %s, or %s", config.StoreURLKey, backendKey)
	default:
		return location{}, fmt.Errorf("%s=%s is not supported: the store must speak S3 (%s), or be a directory (%s)",
			backendKey, backend, s3Backend, directoryBackend)
	}
	if !plugins.Has(needed) {
		return location{}, fmt.Errorf("%s=%s needs %s", backendKey, plugins.String(backendKey), needed)
	}
	return at, nil
}

var errURLForm = errors.New("it must have the form s3://BUCKET/PREFIX or file:///DIRECTORY")

// parseURL parses remote.log.storage.url. Its errors never quote the URL, which may contain a
// secret key by mistake.
func parseURL(text string) (location, error) {
	if filepath.IsAbs(text) {
		return location{directory: text}, nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Opaque != "" || u.Fragment != "" {
		return location{}, errURLForm
	}
	if u.User != nil {
		return location{}, errors.New("it must not contain a key, because clients can read this setting; " +
			"use rsm.config.storage.aws.access.key.id and rsm.config.storage.aws.secret.access.key")
	}
	switch strings.ToLower(u.Scheme) {
	case "file":
		return parseFileURL(u)
	case "s3":
		return parseS3URL(u)
	}
	return location{}, fmt.Errorf("%w; for a store that is not Amazon's, add ?endpoint=https://HOST", errURLForm)
}

func parseFileURL(u *url.URL) (location, error) {
	if u.Host != "" || u.Path == "" || u.RawQuery != "" {
		return location{}, errors.New("a directory is written as file:///DIRECTORY, with three slashes and nothing after it")
	}
	path := filepath.FromSlash(u.Path)
	if filepath.VolumeName(path[1:]) != "" { // strip the leading slash of a Windows path, as in file:///C:/data
		path = path[1:]
	}
	return location{directory: path}, nil
}

func parseS3URL(u *url.URL) (location, error) {
	if u.Host == "" || u.Port() != "" {
		return location{},
			errors.New("the name of a bucket must follow s3://; the address of the store goes into ?endpoint=https://HOST:PORT")
	}
	at := location{bucket: u.Host}
	if folder := strings.Trim(u.Path, "/"); folder != "" {
		at.prefix = folder + "/"
	}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return location{}, errors.New("the part after '?' must have the form region=REGION&endpoint=URL")
	}
	at.region = query.Get("region")
	at.endpoint = query.Get("endpoint")
	for name, values := range query {
		if name != "region" && name != "endpoint" || len(values) > 1 {
			return location{},
				errors.New("only region and endpoint may follow '?', each once; all else has a setting below rsm.config.storage")
		}
	}
	if strings.Contains(at.endpoint, "@") {
		return location{}, errors.New("the endpoint must not contain a user or a key")
	}
	return at, nil
}
