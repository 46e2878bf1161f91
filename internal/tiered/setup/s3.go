package setup

import (
	"fmt"

	"gregor/internal/auth/proxy"
	"gregor/internal/auth/tls"
	"gregor/internal/config"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/credentials"
	"gregor/internal/storage/objstore/s3"
)

// openS3 returns an S3 store. As in Aiven's plugin, the proxy and the trusted certificates come
// from Java system properties, and not from the listeners' settings.
func openS3(broker, plugins *config.Values, at location, getenv func(string) string) (objstore.Store, error) {
	java := func(name string) (string, bool) {
		if !config.IsJava(name) {
			return "", false
		}
		return broker.Text(name)
	}
	routes, err := proxy.New(java)
	if err != nil {
		return nil, err
	}
	secure, err := tls.NewHTTPSClient(java)
	if err != nil {
		return nil, fmt.Errorf("TLS to S3: %w", err)
	}
	source, err := credentials.SourceOfClass(plugins.String("rsm.config.storage.aws.credentials.provider.class"))
	if err != nil {
		return nil, err
	}
	return s3.New(s3.Options{
		Bucket:     at.bucket,
		Endpoint:   at.endpoint,
		Region:     at.region,
		Addressing: addressing(plugins),
		Credentials: credentials.Options{
			AccessKey:    plugins.String("rsm.config.storage.aws.access.key.id"),
			SecretKey:    plugins.String("rsm.config.storage.aws.secret.access.key"),
			SessionToken: plugins.String("rsm.config.storage.aws.session.token"),
			File:         plugins.String("rsm.config.storage.aws.credentials.file"),
			Source:       source,
			Property:     java,
		},
		Getenv:               getenv,
		Handshake:            secure.Connect,
		SkipCertificateCheck: !plugins.Bool("rsm.config.storage.aws.certificate.check.enabled"),
		Proxy:                routes,
		StorageClass:         plugins.String("rsm.config.storage.s3.storage.class"),
		PartBytes:            plugins.Int64("rsm.config.storage.s3.multipart.upload.part.size"),
		CallTimeout:          plugins.Millis("rsm.config.storage.s3.api.call.timeout"),
		AttemptTimeout:       plugins.Millis("rsm.config.storage.s3.api.call.attempt.timeout"),
	})
}

func addressing(plugins *config.Values) s3.Addressing {
	const key = "rsm.config.storage.s3.path.style.access.enabled"
	switch {
	case !plugins.Has(key):
		return s3.Automatic
	case plugins.Bool(key):
		return s3.PathStyle
	}
	return s3.VirtualHost
}
