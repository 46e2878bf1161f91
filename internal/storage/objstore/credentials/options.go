package credentials

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// Source identifies where credentials come from.
type Source int

// The sources of credentials. Default tries the other sources in the order of this list, except
// Anonymous, and uses the first that is configured.
const (
	Default Source = iota
	SystemProperties
	Environment
	WebIdentity
	Profile
	Container
	Instance
	// Anonymous sends requests unsigned. No other source ever falls back to it.
	Anonymous
)

// Options selects where the credentials come from. At most one of AccessKey, File and Source may be
// set.
type Options struct {
	AccessKey, SecretKey, SessionToken string
	// File is a properties file with aws.access.key.id, aws.secret.access.key and perhaps
	// aws.session.token, as Aiven's plugin reads it. It is read again every few seconds.
	File   string
	Source Source
	// Property reads Java's system properties, such as aws.accessKeyId. It may be nil.
	Property func(key string) (value string, ok bool)
}

// Host gives the credential sources access to the environment and the network.
type Host struct {
	// Getenv reads an environment variable. If it is nil, no environment variable, profile,
	// container role or instance role is used.
	Getenv func(name string) string
	// Region is the region of the token service (STS), unless the environment names a region. It
	// may be empty.
	Region string
	// Remote is the transport to the token service.
	Remote http.RoundTripper
	// Local is the transport to the container agent and the instance metadata service. It must not
	// use a proxy.
	Local http.RoundTripper
}

// SourceOfClass returns the source that stands for a provider class of Amazon's SDK for Java.
func SourceOfClass(class string) (Source, error) {
	name, ofSDK := strings.CutPrefix(class, "software.amazon.awssdk.auth.credentials.")
	source, known := map[string]Source{
		"DefaultCredentialsProvider":              Default,
		"SystemPropertyCredentialsProvider":       SystemProperties,
		"EnvironmentVariableCredentialsProvider":  Environment,
		"WebIdentityTokenFileCredentialsProvider": WebIdentity,
		"ProfileCredentialsProvider":              Profile,
		"ContainerCredentialsProvider":            Container,
		"InstanceProfileCredentialsProvider":      Instance,
		"AnonymousCredentialsProvider":            Anonymous,
	}[name]
	switch {
	case class == "" || ofSDK && known:
		return source, nil
	case class == "software.amazon.awssdk.services.sts.auth.StsWebIdentityTokenFileCredentialsProvider":
		return WebIdentity, nil
	}
	return Default,
		fmt.Errorf("gregor cannot run the Java class %s; without a class, it takes the keys from the settings, the environment, "+
			"a web identity, a profile, or the role of the container or the instance", class)
}

func (o Options) check() error {
	static := o.AccessKey != ""
	switch {
	case static != (o.SecretKey != ""):
		return errors.New("the access key and the secret key must be set together")
	case !static && o.SessionToken != "":
		return errors.New("a session token needs its access key and its secret key")
	case static && o.File != "":
		return errors.New("both an access key and a file with credentials are set; remove one of them")
	case o.Source != Default && (static || o.File != ""):
		return errors.New("a provider class cannot be set together with an access key or a file with credentials; remove one of them")
	}
	return nil
}
